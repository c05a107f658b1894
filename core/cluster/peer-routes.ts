// Decides the routes to other nodes' blocks, from a plain list of peers and the host's routing table.

import { type Ip, familyBits, ipFromNumber } from "#core/address/address.ts";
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
import { SHORTEST_SOURCE } from "#core/ledger/vm-records.ts";
import { overlapsAmong } from "./block-index.ts";

export interface Peer {
  readonly node: string;
  /** The next hop for its blocks; undefined where the node has recorded none. */
  readonly address: Ip | undefined;
  /** The next hops for its IPv6 blocks: on a shared link, and otherwise. */
  readonly linkLocal?: Ip | undefined;
  readonly ipv6Address?: Ip | undefined;
  /** Of both families. A single address may lie inside another node's block. */
  readonly blocks: readonly Prefix[];
  /** The source prefixes of its VMs, of both families. */
  readonly sources?: readonly Prefix[] | undefined;
}

export interface PeerList {
  /** Only blocks inside these are routed. */
  readonly ranges: readonly Prefix[];
  /** Parts of the ranges that are kept for other uses, such as the nodes' own network. */
  readonly reserved?: readonly Prefix[] | undefined;
  /** The address through which the other nodes route, where this node does not choose it. */
  readonly self?: Ip | undefined;
  /** The source prefixes of this node's VMs that the other nodes route here. */
  readonly sources?: readonly Prefix[] | undefined;
  /** Without this node. */
  readonly peers: readonly Peer[];
}

export interface PeerRoute {
  readonly block: Prefix;
  readonly via: Ip;
  /** The index of the interface, where the next hop is a router. */
  readonly link?: number | undefined;
}

/** How the host reaches an address outside its own networks. */
export interface HostPath {
  readonly link: number;
  readonly nic: string;
  readonly source?: Ip | undefined;
  /** Undefined for a router that has only an IPv6 address. Such a path is left to the host's own routes. */
  readonly via: Ip | undefined;
}

export interface HostRouting {
  /** Of every interface but the guests' bridge. */
  readonly addresses: readonly {
    readonly ip: Ip;
    readonly network: Prefix;
    readonly nic: string;
    /** The interface's index. */
    readonly link?: number;
    readonly deprecated?: true | undefined;
  }[];
  /** The addresses of the guests' bridge. */
  readonly gateways?: readonly Ip[];
  /** For the addresses that {@link distantNodes} lists. An unreachable one is missing. */
  readonly paths?: ReadonlyMap<Ip, HostPath>;
  readonly ours: readonly PeerRoute[];
  /** Other owners' routes in the main table. */
  readonly foreign: readonly { readonly block: Prefix; readonly via: Ip | undefined }[];
}

export type UnroutedReason =
  | "outside-ranges"
  | "disputed"
  | "host-network"
  | "no-address"
  | "no-ipv6-address"
  | "bad-next-hop"
  | "same-address"
  | "unreachable";

export interface Unrouted extends Pick<Peer, "node" | "address"> {
  readonly block: Prefix;
  readonly reason: UnroutedReason;
}

/** A block of another node. A router or a link may drop its packets, and only a probe shows that. */
export interface IndirectBlock {
  readonly node: string;
  readonly address: Ip;
  readonly block: Prefix;
  /** This node's address on the way there. */
  readonly source: Ip | undefined;
  /** An address of the block that this node does not have. */
  readonly probe: Ip;
  /** Another owner's route leads elsewhere than to the node. */
  readonly isDiverted: boolean;
  /** The route leads straight to the node. */
  readonly isOnLink?: boolean;
  /** The addresses that have moved to the node. */
  readonly moved: readonly Ip[];
}

export interface RoutePlan {
  /** New routes, and those with a new next hop. */
  readonly set: readonly PeerRoute[];
  readonly remove: readonly PeerRoute[];
  readonly unrouted: readonly Unrouted[];
  readonly indirect: readonly IndirectBlock[];
  /** Addresses that have moved here. The node answers ARP for them, so that their own node can find them without the store. */
  readonly hosted: readonly Ip[];
  /** The interfaces that lead to peers. */
  readonly nics: readonly string[];
}

const isOnLink = ({ addresses }: Pick<HostRouting, "addresses">, address: Ip): boolean =>
  addresses.some(({ network }) => containsIp(network, address));

/** The addresses of the peers that lie in none of the host's networks. */
export const distantNodes = ({ peers }: PeerList, host: HostRouting): readonly Ip[] =>
  peers.flatMap(({ address }) => (address === undefined || isOnLink(host, address) ? [] : address));

/** For one family. `own`: the blocks and single addresses that this node serves. */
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
  const indirect: IndirectBlock[] = [];
  const nics = new Set<string>();
  const local = new Set([...(host.gateways ?? []), ...own.filter(isSingle).map(prefixAddress)]);
  const movedTo = new Map(
    list.peers.map(({ node, blocks }) => [node, blocks.filter(isSingle).map(prefixAddress)]),
  );
  /** A block is routed the way its node is reached. Another owner's route stays. */
  function route(node: string, address: Ip, block: Prefix): void {
    const text = formatPrefix(block);
    const near = host.addresses.find(({ network }) => containsIp(network, address));
    const path =
      near === undefined
        ? host.paths?.get(address)
        : { nic: near.nic, via: address, link: undefined, source: near.ip };
    if (path === undefined)
      return void unrouted.push({ node, address, block, reason: "unreachable" });
    const via = foreign.has(text) ? foreign.get(text) : path.via;
    nics.add(path.nic);
    if (via !== undefined && !foreign.has(text)) wanted.set(text, { block, via, link: path.link });
    const isDirect = near !== undefined && via === address;
    // A moved address is a VM, which need not answer.
    if (block.family === 4 && !(isDirect && isSingle(block)))
      indirect.push({
        node,
        address,
        block,
        source: path.source,
        probe: probeIn(block, local),
        isDiverted: via !== path.via,
        isOnLink: isDirect,
        moved: movedTo.get(node) ?? [],
      });
  }
  for (const claim of claims) {
    const { node, address, prefix: block } = claim;
    const skip = (reason: UnroutedReason): void =>
      void unrouted.push({ node, address, block, reason });
    if (!list.ranges.some((range) => containsPrefix(range, block))) skip("outside-ranges");
    else if (disputed.has(claim)) skip("disputed");
    else if (host.addresses.some(({ network }) => overlaps(network, block))) skip("host-network");
    else if (address === undefined) skip(block.family === 4 ? "no-address" : "no-ipv6-address");
    else if (host.addresses.some(({ ip }) => ip === address)) skip("same-address");
    else if (isGuestAddress(list, address)) skip("bad-next-hop");
    else route(node, address, block);
  }
  for (const one of sourceRoutes(list, host)) wanted.set(formatPrefix(one.block), one);
  const standing = new Map(host.ours.map((one) => [routeText(one), one.link]));
  const stands = (one: PeerRoute): boolean =>
    standing.has(routeText(one)) &&
    (one.link === undefined || one.link === standing.get(routeText(one)));
  return {
    set: [...wanted.values()].filter((one) => !stands(one)),
    remove: host.ours.filter(({ block }) => !wanted.has(formatPrefix(block))),
    unrouted,
    indirect,
    hosted: own.filter(isSingle).map(prefixAddress),
    nics: [...nics].toSorted(),
  };
}

/** The other nodes' source prefixes, without those that the host reaches in its own way. */
function peerSources({ peers }: PeerList, host: HostRouting): readonly Peer[] {
  // A shorter route is a default route, or one of the halves by which a VPN overrides it.
  const specific = host.foreign.filter(
    ({ block }) => block.length >= familyBits(block.family) - 32 + SHORTEST_SOURCE,
  );
  const isFree = (prefix: Prefix): boolean =>
    !host.addresses.some(({ network }) => overlaps(network, prefix)) &&
    !specific.some(({ block }) => containsPrefix(block, prefix));
  return peers.map((peer) => ({ ...peer, sources: peer.sources?.filter(isFree) }));
}

/** Behind a router there is none: the router learns the prefix by BGP. */
function sourceRoutes(list: PeerList, host: HostRouting): readonly PeerRoute[] {
  return peerSources(list, host).flatMap(({ address: via, sources = [] }) => {
    if (via === undefined || sources.length === 0 || isGuestAddress(list, via)) return [];
    const path = host.paths?.get(via);
    const isNear = isOnLink(host, via) || path?.via === via;
    if (!isNear || host.addresses.some(({ ip }) => ip === via)) return [];
    return sources.map((block) => ({ block, via, link: path?.link }));
  });
}

/** Usually the block's gateway. A node has that address itself while it serves a moved address of the block. */
function probeIn(block: Prefix, local: ReadonlySet<Ip>): Ip {
  let value = isSingle(block) ? block.base : block.base + 1n;
  while (!isSingle(block) && local.has(ipFromNumber(4, value))) value += 1n;
  return ipFromNumber(4, value);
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
  return [...ranges.flatMap((range) => without(range, reserved)), ...inReserved].flatMap((range) =>
    without(range, networks),
  );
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
