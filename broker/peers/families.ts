// Splits the list of peers by family, and finds each peer's IPv6 next hop.

import type { Family, Ip } from "#core/address/address.ts";
import {
  type Prefix,
  containsIp,
  containsPrefix,
  isSingle,
  singlePrefix,
} from "#core/address/prefix.ts";
import type { HostPath, HostRouting, PeerList } from "#core/cluster/peer-routes.ts";

export const only = (family: Family, prefixes: readonly Prefix[] = []): readonly Prefix[] =>
  prefixes.filter((prefix) => prefix.family === family);

export const listOf = (family: Family, list: PeerList): PeerList => ({
  ...list,
  ranges: only(family, list.ranges),
  reserved: only(family, list.reserved),
  sources: only(family, list.sources),
  peers: list.peers.map((peer) => ({
    ...peer,
    blocks: only(family, peer.blocks),
    sources: only(family, peer.sources),
  })),
});

/**
 * A peer on one of the host's IPv4 networks is reached at its link-local address, so that network needs no IPv6 addresses. `paths` has
 * the interfaces of these next hops.
 */
export function ipv6Peers(
  list: PeerList,
  ipv4: Pick<HostRouting, "addresses">,
): { readonly list: PeerList; readonly paths: ReadonlyMap<Ip, HostPath> } {
  const ipv6 = listOf(6, list);
  const paths = new Map<Ip, HostPath>();
  const peers = ipv6.peers.map(({ node, blocks, sources, address, linkLocal, ipv6Address }) => {
    const near = ipv4.addresses.find(({ network }) => address && containsIp(network, address));
    if (near?.link === undefined || linkLocal === undefined)
      return { node, blocks, sources, address: ipv6Address };
    paths.set(linkLocal, { link: near.link, nic: near.nic, via: linkLocal });
    return { node, blocks, sources, address: linkLocal };
  });
  return { list: { ...ipv6, peers: peers.filter(({ blocks }) => blocks.length > 0) }, paths };
}

/** The cluster's prefix may be a part of the uplink's network. That network then does not stand in the way of the peers' blocks. */
export const apartFrom = ({ ranges }: PeerList, host: HostRouting): HostRouting => ({
  ...host,
  addresses: host.addresses.map((one) =>
    ranges.some((range) => containsPrefix(one.network, range) && !containsIp(range, one.ip))
      ? { ...one, network: singlePrefix(one.ip) }
      : one,
  ),
});

/** The other nodes as the IPv6 firewall rules need them. */
export interface Ipv6Nodes {
  readonly addresses: readonly Ip[];
  /** Without single addresses, which lie in some node's block. */
  readonly blocks: readonly Prefix[];
}

export const ipv6Nodes = ({ peers }: PeerList): Ipv6Nodes => ({
  addresses: peers.flatMap(({ ipv6Address }) => ipv6Address ?? []),
  blocks: peers.flatMap(({ blocks }) => only(6, blocks).filter((block) => !isSingle(block))),
});
