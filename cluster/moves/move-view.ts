// All that a move of one address asks of the store: whose it is, who the two nodes are, and how far an earlier move came.

import { type Ip, ipFromNumber, parseIp, parseMac } from "#core/address/address.ts";
import { type Prefix, containsIp, formatPrefix, prefixOf } from "#core/address/prefix.ts";
import {
  type Feature,
  type Member,
  type MoveParty,
  type MoveView,
  isSame,
} from "#core/cluster/move.ts";
import { STICKY_TIME } from "#core/limits.ts";
import { policyPart } from "#core/policy/policy.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type Keys, parseBlock } from "#cluster/keys.ts";
import { type NodePolicies, policiesOf } from "#cluster/node-policies.ts";
import { FORGOTTEN } from "#cluster/read-nodes.ts";
import { readSaga } from "#cluster/reclaim/saga-record.ts";
import {
  type ClusterConfig,
  readAddress,
  readBlock,
  readClusterConfig,
  readNode,
  readSession,
  valueIn,
} from "#cluster/records.ts";
import type { Condition, Entry, Revision } from "#cluster/store.ts";
import { understood } from "#cluster/understood.ts";
import { type Move, type MovedLease, ownerOf, readMove } from "./move-record.ts";
import { type Orphan, isExpired, readOrphan } from "./orphans.ts";

export interface SeenParty extends MoveParty {
  readonly machine: Readonly<Record<string, string>>;
  /** Of its subnet. */
  readonly gateway: string | undefined;
  readonly features: readonly string[];
  /** Undefined for a release without policies. */
  readonly policies?: NodePolicies | undefined;
}

export interface SeenAddress extends MoveView {
  readonly from: SeenParty | undefined;
  readonly to: SeenParty | undefined;
  readonly move: Move | undefined;
  /** Of the move's record. */
  readonly revision: Revision | undefined;
  readonly lease: MovedLease | undefined;
  readonly home: Move["home"];
  /** The node of the block in which it lies when it is at home. */
  readonly subnetOwner?: Member | undefined;
  /** Its VM ran on a node that is confirmed to be off. */
  readonly orphan?: Orphan | undefined;
  /** That record and block are still as they were read. */
  readonly conditions: readonly Condition[];
}

/** What the keys of an address say, before its nodes are read. */
interface AddressKeys extends Pick<
  SeenAddress,
  "move" | "revision" | "lease" | "orphan" | "conditions"
> {
  readonly settings: ClusterConfig | undefined;
  /** Of the smallest block around it. Without a block: the dead node whose VM had it. */
  readonly holder: Member | undefined;
  readonly hasBlock: boolean;
  /** The block in which it lies when it is at home, and that block's node. */
  readonly subnet: Prefix;
  readonly subnetOwner: Member | undefined;
}

type PartyOf = (member: {
  readonly node: string;
  readonly epoch?: number;
}) => SeenParty | undefined;

/** Throws `store-refused` where something that matters makes no sense. */
export async function seeAddress(
  { store, keys }: CentralStore,
  ip: Ip,
  target: string,
): Promise<SeenAddress> {
  const asked = [keys.config, keys.moves(ip), keys.pool(ip), keys.orphans(ip), ...keys.around(ip)];
  const address = addressIn(keys, ip, await store.get(asked));
  const { holder, subnetOwner, move, settings } = address;
  const known = [holder, subnetOwner, move?.from, move?.to];
  const names = [target, ...known.flatMap((one) => one?.node ?? [])];
  const found = await store.get(
    names.flatMap((name) => [keys.nodes(name), keys.sessions(name), keys.reclaim(name)]),
  );
  return viewOf(address, target, ({ node, epoch }) => {
    const at = names.indexOf(node) * 3;
    return partyIn(found.slice(at, at + 3), node, epoch, settings);
  });
}

function addressIn(
  keys: Keys,
  ip: Ip,
  [config, moving, pool, left, ...blocks]: readonly (Entry | undefined)[],
): AddressKeys {
  const settings = understood(keys, config, readClusterConfig);
  const place = blocks.findLastIndex((entry) => entry !== undefined);
  const kept = readOrphan(left?.value);
  const orphan = kept && !isExpired(kept) ? kept : undefined;
  const holder = understood(keys, blocks[place], readBlock) ?? orphan?.from;
  const noted = understood(keys, moving, readMove);
  const outer = blocks.slice(0, -1).findLast((entry) => entry !== undefined);
  const subnet = outer && parseBlock(outer.key.slice(keys.blocks().length));
  return {
    settings,
    holder,
    hasBlock: place >= 0,
    subnet: subnet ?? prefixOf(ip, settings?.prefixLength ?? 24),
    subnetOwner: valueIn(outer, readBlock),
    orphan,
    // If its node was forgotten on the way, the address belongs to the block around it, whose node was not asked yet.
    move: noted && holder && isSame(ownerOf(noted), holder) ? noted : undefined,
    revision: moving?.revision,
    lease: leaseIn(pool),
    conditions: [
      unchanged(keys.moves(ip), moving),
      // Without a block, a node may take one of any size around the address.
      ...keys
        .around(ip)
        .flatMap((key, at) => (place < 0 || at === place ? unchanged(key, blocks[at]) : [])),
    ],
  };
}

const unchanged = (key: string, entry: Entry | undefined): Condition => ({
  key,
  is: entry?.revision ?? "absent",
});

function viewOf(address: AddressKeys, target: string, partyOf: PartyOf): SeenAddress {
  const { holder, hasBlock, subnet, subnetOwner, orphan, move, revision, lease, conditions } =
    address;
  const party = holder && partyOf(holder);
  // Only a forgotten node leaves an address without a block. Its name may be another machine's by now.
  const from = party && !hasBlock ? { ...party, isOver: true } : party;
  const aim = move && partyOf(move.to);
  return {
    from,
    // The node may have come back before it was forgotten.
    orphan: orphan && from && (from.isOver || !isSame(from, orphan.from)) ? orphan : undefined,
    to: partyOf({ node: target }),
    underWay: move && aim && { step: move.step, from: move.from, to: aim },
    move,
    revision,
    lease,
    home: move?.home ?? homeIn(subnet, subnetOwner && partyOf(subnetOwner)?.gateway),
    subnetOwner,
    conditions,
  };
}

/** Where the subnet's node does not say its gateway, it is the one that a node takes unless it is told another. */
export function homeIn(subnet: Prefix, recorded = ""): Move["home"] {
  const said = parseIp(recorded);
  const isThere = said !== undefined && containsIp(subnet, said);
  const gateway = isThere ? said : ipFromNumber(subnet.family, subnet.base + 1n);
  return { subnet: formatPrefix(subnet), gateway };
}

function partyIn(
  [known, session, reclaim]: readonly (Entry | undefined)[],
  node: string,
  wanted: number | undefined,
  settings: ClusterConfig | undefined,
): SeenParty | undefined {
  const record = valueIn(known, readNode);
  const epoch = wanted ?? record?.epoch;
  if (epoch === undefined || (wanted === undefined && record?.status === FORGOTTEN))
    return undefined;
  const saga = valueIn(reclaim, readSaga);
  // What a machine that takes its whole place is to have goes to nobody else.
  const isTaken = saga?.epoch === epoch && saga.step !== "fencing" && saga.heir === "";
  const isCurrent = record !== undefined && isSame({ node, epoch }, { node, epoch: record.epoch });
  const isForgotten = isCurrent && record.status === FORGOTTEN;
  const machine = (isCurrent ? record.machine : undefined) ?? {};
  const features = (isCurrent && valueIn(session, readSession)?.features) || [];
  return {
    node,
    epoch,
    machine,
    gateway: isCurrent ? record.gateway : undefined,
    // Of a machine whose name is another's by now, nothing else is known.
    platform: isCurrent && !isForgotten ? machine["platform"] : settings?.platform,
    features,
    policies: policiesOf(features, record),
    isRouted: settings?.routes === true && features.includes("routed-moves" satisfies Feature),
    isAlive: isCurrent && session !== undefined,
    closed: record?.drain === true ? "it is being drained" : (record?.closed ?? ""),
    isOver: isTaken || isForgotten,
  };
}

/** Of a VM, or kept for a name, as its node told of it last. What a pod has goes with the pod alone. */
export function leaseIn(entry: Entry | undefined): MovedLease | undefined {
  const read = readAddress(entry?.value ?? "");
  if ("fault" in read) return undefined;
  const {
    state,
    mac: text,
    holderKind,
    expiry: until,
    vmID,
    sticky,
    attached,
    policy,
  } = read.value;
  if (state === "leased" && attached !== undefined)
    return {
      attached,
      until: new Date(Date.now() + STICKY_TIME).toISOString(),
      ...policyPart(policy),
    };
  const name = sticky && { sticky };
  if (state === "cooling" && name) return { until, ...name };
  const mac = state === "leased" ? parseMac(text) : undefined;
  // Older releases wrote no kind. There a lease with a MAC and an end is a guest's.
  const isGuest = holderKind === undefined ? until !== "" : holderKind === "guest";
  if (mac === undefined || !isGuest) return undefined;
  return { mac, until, ...name, ...(vmID && { vmID }), ...policyPart(policy) };
}
