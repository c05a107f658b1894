// Decides the routes to other nodes' blocks, from a plain list of peers and the host's routing table.

import type { Ip } from "#core/address/address.ts";
import {
  type Prefix,
  containsIp,
  containsPrefix,
  formatPrefix,
  isSingle,
  overlaps,
  prefixAddress,
  prefixSize,
} from "#core/address/prefix.ts";
import { overlapsAmong } from "./block-index.ts";

export interface Peer {
  readonly node: string;
  /** The next hop for its blocks; undefined where the node has recorded none. */
  readonly address: Ip | undefined;
  /** A single address may lie inside another node's block. */
  readonly blocks: readonly Prefix[];
}

export interface PeerList {
  /** Only blocks inside these are routed. */
  readonly ranges: readonly Prefix[];
  /** Parts of the ranges that are kept for other uses, such as the nodes' own network. */
  readonly reserved?: readonly Prefix[] | undefined;
  /** Without this node. */
  readonly peers: readonly Peer[];
}

export interface PeerRoute {
  readonly block: Prefix;
  readonly via: Ip;
}

export interface HostRouting {
  /** Of every interface but the guests' bridge. */
  readonly addresses: readonly {
    readonly ip: Ip;
    readonly network: Prefix;
    readonly nic: string;
  }[];
  readonly ours: readonly PeerRoute[];
  /** Other owners' routes in the main table. */
  readonly foreign: readonly { readonly block: Prefix; readonly via: Ip | undefined }[];
}

export type UnroutedReason =
  | "outside-ranges"
  | "disputed"
  | "host-network"
  | "no-address"
  | "bad-next-hop"
  | "foreign-route"
  | "other-link";

export interface Unrouted extends Pick<Peer, "node" | "address"> {
  readonly block: Prefix;
  readonly reason: UnroutedReason;
}

export interface RoutePlan {
  /** New routes, and those with a new next hop. */
  readonly set: readonly PeerRoute[];
  readonly remove: readonly PeerRoute[];
  readonly unrouted: readonly Unrouted[];
  /** Addresses that have moved here. The node answers ARP for them, so that their own node can find them without the store. */
  readonly hosted: readonly Ip[];
  /** The interfaces that lead to peers. */
  readonly nics: readonly string[];
}

/** `own`: the blocks and single addresses that this node serves. */
export function planPeerRoutes(
  list: PeerList,
  own: readonly Prefix[],
  host: HostRouting,
): RoutePlan {
  const claims = list.peers.flatMap(({ node, address, blocks }) =>
    blocks.map((prefix) => ({ node, address, prefix })),
  );
  const disputed = disputedAmong([...claims, ...own.map((prefix) => ({ prefix }))]);
  const foreign = new Map(host.foreign.map(({ block, via }) => [formatPrefix(block), via]));
  const wanted = new Map<string, PeerRoute>();
  const unrouted: Unrouted[] = [];
  for (const claim of claims) {
    const { node, address, prefix: block } = claim;
    const skip = (reason: UnroutedReason): void =>
      void unrouted.push({ node, address, block, reason });
    const text = formatPrefix(block);
    if (block.family !== 4 || !list.ranges.some((range) => containsPrefix(range, block)))
      skip("outside-ranges");
    else if (disputed.has(claim)) skip("disputed");
    else if (host.addresses.some(({ network }) => overlaps(network, block))) skip("host-network");
    else if (address === undefined) skip("no-address");
    else if (isGuestAddress(list, address) || host.addresses.some(({ ip }) => ip === address))
      skip("bad-next-hop");
    else if (foreign.has(text)) {
      // An operator's route through the same next hop does the job.
      if (foreign.get(text) !== address) skip("foreign-route");
    } else if (!host.addresses.some(({ network }) => containsIp(network, address)))
      skip("other-link");
    else wanted.set(text, { block, via: address });
  }
  const standing = new Set(host.ours.map(routeText));
  return {
    set: [...wanted.values()].filter((route) => !standing.has(routeText(route))),
    remove: host.ours.filter(({ block }) => !wanted.has(formatPrefix(block))),
    unrouted,
    hosted: own.filter(isSingle).map(prefixAddress),
    nics: host.addresses
      .filter(({ network }) => wanted.values().some(({ via }) => containsIp(network, via)))
      .map(({ nic }) => nic),
  };
}

export const routeText = ({ block, via }: PeerRoute): string => `${formatPrefix(block)} via ${via}`;

/** Whether a guest may hold the address, so that it cannot be a next hop. */
function isGuestAddress({ ranges, reserved = [], peers }: PeerList, address: Ip): boolean {
  const isIn = (prefixes: readonly Prefix[]): boolean =>
    prefixes.some((prefix) => containsIp(prefix, address));
  return isIn(ranges) && (!isIn(reserved) || peers.some(({ blocks }) => isIn(blocks)));
}

/** A single address inside a block has moved, and is disputed only by a second claim to itself. */
function disputedAmong(claims: readonly { readonly prefix: Prefix }[]): ReadonlySet<object> {
  const kinds = Map.groupBy(claims, ({ prefix }) => isSingle(prefix));
  return new Set([...kinds.values()].flatMap((kind) => overlapsAmong(kind).flat()));
}

/** Where traffic keeps its source address. Other machines on a reserved or host network have no route back to a guest. */
export function guestRanges(list: PeerList, host: Pick<HostRouting, "addresses">): Prefix[] {
  const { ranges, reserved = [], peers } = list;
  const networks = host.addresses.map(({ network }) => network);
  const inReserved = peers
    .flatMap(({ blocks }) => blocks)
    .filter((block) => reserved.some((part) => overlaps(part, block)))
    .filter((block) => ranges.some((range) => containsPrefix(range, block)));
  return [...ranges.flatMap((range) => without(range, reserved)), ...inReserved]
    .flatMap((range) => without(range, networks))
    .filter(({ family }) => family === 4);
}

function without(range: Prefix, holes: readonly Prefix[]): readonly Prefix[] {
  const inside = holes.filter((hole) => overlaps(hole, range));
  if (inside.length === 0) return [range];
  if (inside.some((hole) => containsPrefix(hole, range))) return [];
  const low = { ...range, length: range.length + 1 };
  return [low, { ...low, base: low.base + prefixSize(low) }].flatMap((half) =>
    without(half, inside),
  );
}
