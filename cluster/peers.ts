// `guards/peers/<node>`: where a node is on its network. Every node follows these keys, so they are apart from the busy `nodes/<node>`.

import * as z from "zod/mini";
import { type Ip, parseIp } from "#core/address/address.ts";
import { UNROUTABLE } from "#core/address/node-subnet.ts";
import { type Prefix, formatPrefix, overlaps, parsePrefix } from "#core/address/prefix.ts";
import { SHORTEST_SOURCE } from "#core/ledger/vm-records.ts";
import type { CentralStore } from "./central-store.ts";
import { readNamed } from "./read-all.ts";
import { readAs } from "./records.ts";

const MAX_PEERS = 65_536;
export const MAX_NETWORKS = 64;
/** They fit into one value. */
export const MAX_SOURCES = 2_048;

const schema = z.looseObject({
  epoch: z.number(),
  address: z.optional(z.string()),
  linkLocal: z.optional(z.string()),
  ipv6Address: z.optional(z.string()),
  networks: z._default(z.array(z.string()).check(z.maxLength(MAX_NETWORKS)), []),
  sources: z._default(z.array(z.string()).check(z.maxLength(MAX_SOURCES)), []),
});

export interface PeerRecord {
  readonly epoch: number;
  /** The next hop for the node's blocks. */
  readonly address: Ip | undefined;
  /** The next hops for IPv6, where the cluster has a prefix. */
  readonly linkLocal?: Ip | undefined;
  readonly ipv6Address?: Ip | undefined;
  /** The networks of its interfaces that overlap the cluster's ranges. No block is taken from them. */
  readonly networks: readonly Prefix[];
  /** The source prefixes of its VMs. Earlier releases list none, and route none. */
  readonly sources?: readonly Prefix[];
}

/** Undefined for an invalid entry, which its node writes again. */
export function readPeer(text: string): PeerRecord | undefined {
  const read = readAs(schema, text);
  if ("fault" in read) return undefined;
  const { epoch, address = "", linkLocal, ipv6Address, networks, sources } = read.value;
  return {
    epoch,
    address: parseIp(address),
    ...(linkLocal && { linkLocal: parseIp(linkLocal) }),
    ...(ipv6Address && { ipv6Address: parseIp(ipv6Address) }),
    networks: networks.flatMap((network) => parsePrefix(network) ?? []),
    ...(sources.length > 0 && { sources: sources.flatMap(sourceIn) }),
  };
}

/** A node's role may write its key, so the other nodes take only what `vm set --source` would take. */
function sourceIn(text: string): Prefix | readonly [] {
  const prefix = parsePrefix(text);
  if (prefix?.family !== 4 || prefix.length < SHORTEST_SOURCE) return [];
  return UNROUTABLE.some((range) => overlaps(range, prefix)) ? [] : prefix;
}

export function writePeer({ epoch, address, networks, sources = [], ...ipv6 }: PeerRecord): string {
  const listed = sources.length > 0 && { sources: sources.map(formatPrefix) };
  return JSON.stringify({
    epoch,
    address,
    networks: networks.map(formatPrefix),
    ...ipv6,
    ...listed,
  });
}

/** By node name. */
export async function readPeers({
  store,
  keys,
}: Pick<CentralStore, "store" | "keys">): Promise<ReadonlyMap<string, PeerRecord>> {
  const peers = new Map<string, PeerRecord>();
  for (const { name, value } of await readNamed(store, keys.peers(), MAX_PEERS)) {
    const peer = readPeer(value);
    if (peer !== undefined) peers.set(name, peer);
  }
  return peers;
}
