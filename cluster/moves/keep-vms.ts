// Turns the store's copies of a dead node's leases and records into orphans, before those copies are deleted.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp, isSingle, parsePrefix, prefixOf } from "#core/address/prefix.ts";
import { BlockIndex } from "#core/cluster/block-index.ts";
import { type Member, isSame } from "#core/cluster/move.ts";
import { carriedWith } from "#core/decide/carried-vm.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { USUAL_POLICIES, carriedPolicy } from "#cluster/node-policies.ts";
import { readWithin } from "#cluster/read-addresses.ts";
import { readAll } from "#cluster/read-all.ts";
import { FORGOTTEN } from "#cluster/read-nodes.ts";
import {
  type NodeRecord,
  readAddress,
  readClusterConfig,
  readNode,
  valueIn,
} from "#cluster/records.ts";
import { readBlocks } from "#cluster/registration.ts";
import { type Entry, type KeyChange, MAX_OPERATIONS } from "#cluster/store.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import { type StoredSetup, readSetup } from "#cluster/takeover/stored-setup.ts";
import { understood } from "#cluster/understood.ts";
import { ownPolicyIn } from "./move-record.ts";
import { homeIn, leaseIn } from "./move-view.ts";
import { type Orphan, isExpired } from "./orphans.ts";
import { MAX_RESERVED, readReserved } from "./reserved-names.ts";

/** What the store has of a dead node. */
interface Remains {
  readonly from: Member;
  readonly record: NodeRecord | undefined;
  readonly setup: StoredSetup | undefined;
  /** The records and reservations of `setup`. */
  readonly ledger: Ledger;
  readonly blocks: readonly Prefix[];
  readonly copies: ReadonlyMap<Ip | undefined, Entry>;
  /** The cluster's reservations. */
  readonly names: ReadonlyMap<Ip, string>;
  readonly prefixLength: number;
}

/** Undefined in a cluster whose addresses cannot move. Empty for a forgotten node, whose orphans were written first. */
export async function findOrphans(
  central: CentralStore,
  from: Member,
): Promise<ReadonlyMap<Ip, Orphan> | undefined> {
  const { store, keys } = central;
  const [config, entry] = await store.get([keys.config, keys.nodes(from.node)]);
  const { platform, routes, prefixLength = 24 } = understood(keys, config, readClusterConfig) ?? {};
  if (!(isCloud(platform) ? capabilitiesOf(platform).movesAddresses : routes)) return undefined;
  const record = ofEpoch(valueIn(entry, readNode), from);
  if (record?.status === FORGOTTEN) return new Map();

  const all = await readBlocks(store, keys);
  const blocks = all.flatMap((block) => (isSame(block, from) ? block.prefix : []));
  const setup = ofEpoch(await readSetup(central, from.node), from);
  const ledger = new Ledger();
  ledger.fill(inheritedRecords({ known: [], setup }, 0, 0));
  const leases = await readWithin(central, blocks);
  const copies = new Map(leases.map((copy) => [keys.addressIn(copy.key), copy]));
  const { entries } = await readAll(store, keys.reserved(), MAX_RESERVED);
  const reserved = entries.flatMap(({ value }) => readReserved(value) ?? []);
  const names = new Map(reserved.map(({ ip, name }) => [ip, name]));
  const remains = { from, record, setup, ledger, blocks, copies, names, prefixLength };
  return orphansIn(remains, new BlockIndex(all));
}

const ofEpoch = <Stored extends Pick<Member, "epoch">>(
  stored: Stored | undefined,
  { epoch }: Member,
): Stored | undefined => (stored?.epoch === epoch ? stored : undefined);

function orphansIn(remains: Remains, index: BlockIndex): ReadonlyMap<Ip, Orphan> {
  const { from, ledger, copies, names } = remains;
  const reserved = Array.from(ledger.reservations.all(), ({ ip }) => ip);
  const orphans = new Map<Ip, Orphan>();
  for (const ip of new Set([...copies.keys(), ...reserved, ...names.keys()])) {
    if (ip === undefined || isBoundToNode(ledger, ip)) continue;
    if (!index.around(ip).some((block) => isSame(block, from))) continue;
    const orphan = orphanAt(remains, ip);
    if (!isExpired(orphan)) orphans.set(ip, orphan);
  }
  return orphans;
}

function isBoundToNode(ledger: Ledger, ip: Ip): boolean {
  const { holder, outsidePool } = ledger.reservations.at(ip) ?? {};
  return holder?.kind === "floating" || Boolean(outsidePool);
}

function orphanAt(remains: Remains, ip: Ip): Orphan {
  const { from, record, ledger, copies, names } = remains;
  const held = leaseIn(copies.get(ip));
  const lease = (held?.mac ?? held?.attached) === undefined ? undefined : held;
  const vm = carriedWith(ledger, ip, lease?.mac);
  const { holder, cluster } = ledger.reservations.at(ip) ?? {};
  const reservedFor = cluster ? holder?.name : names.get(ip);
  return {
    from,
    home: homeOf(remains, ip),
    lease,
    vm,
    reservedFor,
    policy: carriedPolicy(record?.policies ?? USUAL_POLICIES, ownPolicyIn({ vm, lease })),
    ...trustedName(remains, ip, { lease, vm, reservedFor }),
  };
}

/** A reservation by name comes first, then the VM's record, then the copy of its lease. */
function trustedName(
  { ledger, copies }: Remains,
  ip: Ip,
  { lease, vm, reservedFor }: Pick<Orphan, "lease" | "vm" | "reservedFor">,
): Pick<Orphan, "name" | "isFirst"> {
  const { kind, name } = ledger.reservations.at(ip)?.holder ?? {};
  const byName = reservedFor ?? (kind === "vm" ? name : undefined);
  if (byName !== undefined) return { name: byName, isFirst: true };
  const mac = kind === "mac" ? name : lease?.mac;
  if (vm?.record) return { name: vm.record.name, isFirst: vm.record.macs[0] === mac };
  const copy = lease && valueIn(copies.get(ip), readAddress);
  return { name: copy?.name, isFirst: (copy?.cocoon?.nic ?? 0) === 0 };
}

function homeOf({ setup, blocks, record, prefixLength }: Remains, ip: Ip): Orphan["home"] {
  const listed = setup?.blocks.find(({ subnet }) => {
    const prefix = parsePrefix(subnet);
    return prefix !== undefined && containsIp(prefix, ip);
  });
  const subnet =
    parsePrefix(listed?.subnet ?? "") ??
    blocks.find((prefix) => !isSingle(prefix) && containsIp(prefix, ip));
  const gateway = listed?.["gateway"];
  return homeIn(
    subnet ?? prefixOf(ip, prefixLength),
    typeof gateway === "string" ? gateway : record?.gateway,
  );
}

/** The changes of each transaction. */
export function orphanChanges(
  { keys }: CentralStore,
  orphans: ReadonlyMap<Ip, Orphan> = new Map(),
): readonly (readonly KeyChange[])[] {
  const changes = [...orphans].map(([ip, orphan]) => ({
    key: keys.orphans(ip),
    value: JSON.stringify(orphan),
  }));
  return Array.from({ length: Math.ceil(changes.length / MAX_OPERATIONS) }, (_, part) =>
    changes.slice(part * MAX_OPERATIONS, (part + 1) * MAX_OPERATIONS),
  );
}
