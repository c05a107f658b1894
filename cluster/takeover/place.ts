// What a node had to give addresses from, as the pool of the machine that takes its place will list it, and who has them.

import { type Ip, ipFromNumber } from "#core/address/address.ts";
import {
  type Prefix,
  formatPrefix,
  isSingle,
  overlaps,
  prefixAddress,
} from "#core/address/prefix.ts";
import { type Member, isSame } from "#core/cluster/move.ts";
import { BrokerError } from "#core/errors.ts";
import { hostAddress, openBlocks } from "#core/holdings/changes.ts";
import type { Holdings } from "#core/holdings/holdings.ts";
import type { NodeBlock } from "#core/space/pool.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { seeAddress } from "#cluster/moves/move-view.ts";
import { readWithin } from "#cluster/read-addresses.ts";
import { type AddressRecord, type NodeRecord, readAddress } from "#cluster/records.ts";
import { type KnownBlock, readBlocks } from "#cluster/registration.ts";
import { MAX_OPERATIONS } from "#cluster/store.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { blockEntries, subnetOf } from "#state/pool-holdings.ts";
import { type StoredSetup, readSetup } from "./stored-setup.ts";

/** All change hands in one transaction, and registering needs a part of it. */
const MOST_FURTHER = MAX_OPERATIONS - 16;

export interface Place {
  /** Who had it before. */
  readonly node: string;
  readonly subnet: Prefix;
  /** Its other blocks in the store. */
  readonly further: readonly KnownBlock[];
  /** The same as pool.json lists them. */
  readonly blocks: PoolFile["blocks"];
  /** Addresses of its blocks that live on other nodes. */
  readonly away: readonly Ip[];
  /** Those that are in use or at rest, as the store knows. */
  readonly known: readonly KnownAddress[];
  /** Its settings, guards and reservations; undefined where it recorded none. */
  readonly setup?: StoredSetup | undefined;
  /** What it said of itself; undefined where nobody knows. */
  readonly record: NodeRecord | undefined;
  /** The cloud, and the machine before in it; empty where none can be asked. */
  readonly machine: Readonly<Record<string, string>>;
}

export interface KnownAddress
  extends
    Pick<AddressRecord, "state" | "mac" | "expiry">,
    Partial<Pick<AddressRecord, "vmID" | "sticky" | "cocoon" | "attached" | "policy">> {
  readonly ip: Ip;
}

export interface PlaceOptions extends Pick<Place, "node" | "record" | "machine"> {
  /** Whose it is now: still the node's, or its heir's. */
  readonly holder: Member;
  /** The block that is its subnet, in CIDR notation; undefined where nobody knows: then any is. */
  readonly first: string | undefined;
}

/**
 * Throws `unknown-lease` where there is none, `unsupported` where not all of it can change hands, and `not-ready` while an address is on
 * its way there.
 */
export async function readPlace(
  central: CentralStore,
  { holder, first, ...about }: PlaceOptions,
): Promise<Place> {
  const { node, record, machine } = about;
  const all = await readBlocks(central.store, central.keys);
  const held = all.filter((block) => isSame(block, holder));
  const whole = held.filter(({ prefix }) => !isSingle(prefix));
  const own = whole.find(({ prefix }) => formatPrefix(prefix) === first) ?? whole[0];
  if (own === undefined)
    throw new BrokerError("unknown-lease", `node ${node} has no subnet that could be taken over`, {
      hint: "cocoon-net nodes lists those that have one; cocoon-net init obtains a new subnet",
    });
  const subnet = own.prefix;
  const further = held.filter((block) => block !== own);
  const prefixes = held.map(({ prefix }) => prefix);
  if (
    further.length > MOST_FURTHER ||
    (further.length > 0 && capabilitiesOf(machine["platform"]).growth === "interfaces")
  )
    throw unsupported(`node ${node} has several blocks: ${prefixes.map(formatPrefix).join(" ")}`);
  const strangers = all.filter(
    (one) => !held.includes(one) && whole.some(({ prefix }) => overlaps(one.prefix, prefix)),
  );
  const isSplit = record?.movable === true || !isCloud(machine["platform"]);
  const stranger = strangers.find(({ prefix }) => !isSplit || !isSingle(prefix));
  if (stranger !== undefined)
    throw unsupported(
      `${formatPrefix(stranger.prefix)} of the subnet of ${node} lives on ${stranger.node}`,
    );
  const away = strangers.map(({ prefix }) => prefixAddress(prefix));
  const known = new Map<Ip, KnownAddress>();
  for (const { key, value } of await readWithin(central, prefixes)) {
    const [ip, read] = [central.keys.addressIn(key), readAddress(value)];
    if (ip !== undefined && "value" in read && !away.includes(ip))
      known.set(ip, { ...read.value, ip });
  }
  const gateway = ipFromNumber(subnet.family, subnet.base + 1n);
  let holdings: Holdings = {
    first: { subnet, gateway, state: "open", isKept: true },
    further: [],
    away,
  };
  for (const { prefix } of further) {
    const ip = prefixAddress(prefix);
    holdings = isSingle(prefix)
      ? hostAddress(holdings, ip, await homeOf(central, node, ip, known))
      : openBlocks(holdings, [prefix]);
  }
  const setup = await readSetup(central, node);
  return {
    ...about,
    // After the hand-over, the holder is the replacement.
    setup: setup?.epoch === holder.epoch || record?.tookOver === node ? setup : undefined,
    subnet,
    further,
    blocks: blockEntries(holdings),
    away,
    known: [...known.values()],
  };
}

/** The block of an address that came from another node. Adds the lease that came with it to `known`. */
async function homeOf(
  central: CentralStore,
  node: string,
  ip: Ip,
  known: Map<Ip, KnownAddress>,
): Promise<NodeBlock> {
  const { home, move } = await seeAddress(central, ip, node);
  if (move?.step === "moving")
    throw new BrokerError("not-ready", `${ip} is on its way from ${move.from.node} to ${node}`, {
      hint: `take it back first: cocoon-net move ${ip} --to ${move.from.node}`,
    });
  // It had just come: the node may not have told of its lease yet.
  const { mac, until: expiry = "" } = move?.lease ?? {};
  if (mac !== undefined && !known.has(ip)) known.set(ip, { ip, state: "leased", mac, expiry });
  return { subnet: subnetOf(home), gateway: home.gateway };
}

const unsupported = (why: string): BrokerError =>
  new BrokerError("unsupported", why, {
    hint: "free its blocks with cocoon-net node forget, and set this machine up with cocoon-net init",
  });
