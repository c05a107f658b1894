// `guards/peers/<node>`: where a node is on its network. Every node follows these keys, so they are apart from the busy `nodes/<node>`.

import * as z from "zod/mini";
import { type Ip, parseIp } from "#core/address/address.ts";
import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { CentralStore } from "./central-store.ts";
import { readNamed } from "./read-all.ts";
import { readAs } from "./records.ts";

const MAX_PEERS = 65_536;
export const MAX_NETWORKS = 64;

const schema = z.looseObject({
  epoch: z.number(),
  address: z.optional(z.string()),
  linkLocal: z.optional(z.string()),
  ipv6Address: z.optional(z.string()),
  networks: z._default(z.array(z.string()).check(z.maxLength(MAX_NETWORKS)), []),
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
}

/** Undefined for an invalid entry, which its node writes again. */
export function readPeer(text: string): PeerRecord | undefined {
  const read = readAs(schema, text);
  if ("fault" in read) return undefined;
  const { epoch, address = "", linkLocal, ipv6Address, networks } = read.value;
  return {
    epoch,
    address: parseIp(address),
    ...(linkLocal && { linkLocal: parseIp(linkLocal) }),
    ...(ipv6Address && { ipv6Address: parseIp(ipv6Address) }),
    networks: networks.flatMap((network) => parsePrefix(network) ?? []),
  };
}

export const writePeer = ({ epoch, address, networks, ...ipv6 }: PeerRecord): string =>
  JSON.stringify({ epoch, address, networks: networks.map(formatPrefix), ...ipv6 });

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
