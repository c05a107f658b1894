// The ip6tables chains: those of IPv4 for the twins, and the rules that only IPv6 needs.

import { type Prefix, formatPrefix, singlePrefix } from "#core/address/prefix.ts";
import { isPrivate } from "#core/address/twin.ts";
import { isCloud } from "#core/platforms.ts";
import { blocksOf } from "./bridge-blocks.ts";
import { type DesiredChain, type NodeNetwork, chainsOf, isWildcard } from "./desired.ts";
import { destination, ofFamily } from "./nat-rules.ts";

/** `twins` is the network as IPv6 sees it. */
export function ipv6Chains(twins: NodeNetwork, prefix: Prefix): readonly DesiredChain[] {
  return chainsOf(twins).map((chain) => ({
    ...chain,
    rules: {
      mangle: [...linkLocalDrops(twins), ...chain.rules, ...unusedDrops(twins, prefix)],
      filter: [...inboundRules(twins), ...chain.rules],
      nat: chain.rules,
    }[chain.table],
  }));
}

/** Guests have link-local addresses with and without a prefix. */
export const linkLocalDrops = ({ bridge, dropInternalAccess }: NodeNetwork): readonly string[] =>
  dropInternalAccess ? [`-d fe80::/10 -i ${bridge} -j DROP`] : [];

/** Only a small part of a routed prefix is in some node's block. The rest would go back to the router, and come again. */
function unusedDrops(twins: NodeNetwork, prefix: Prefix): readonly string[] {
  const { bridge, platform, primaryNic, exitNics = [], ipv6Nodes } = twins;
  if (isPrivate(prefix) && !isCloud(platform)) return [];
  const nics = new Set([primaryNic ?? [], exitNics].flat().filter((nic) => !isWildcard(nic)));
  const drops = [...nics].map((nic) => `${destination(prefix)}-i ${nic} -o ${nic} -j DROP`);
  // An address of the node's own blocks may have moved to another node.
  const own = (twins.away ?? []).length === 0 ? [] : blocksOf(twins).map(({ subnet }) => subnet);
  const used = [...own, ...(ipv6Nodes?.blocks ?? []), ...ofFamily(twins, twins.peerSources ?? [])];
  if (used.length === 0) return drops;
  return [
    // Guests' packets need not walk through a rule for each node.
    `-i ${bridge} -j RETURN`,
    `-o ${bridge} -j RETURN`,
    ...used.map((block) => `${destination(block)}-j RETURN`),
    ...drops,
  ];
}

/** These follow the operator's rules, so an ACCEPT rule of theirs opens a port. */
function inboundRules(twins: NodeNetwork): readonly string[] {
  const { bridge, clusterCidrs = [], ipv6Nodes } = twins;
  if (twins.dropsIpv6Inbound !== true) return [];
  const cluster = [
    ...ofFamily(twins, clusterCidrs),
    ...(ipv6Nodes?.addresses ?? []).map(singlePrefix),
  ];
  const inbound = `! -i ${bridge} -o ${bridge}`;
  return [
    `${inbound} -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT`,
    ...cluster.map((range) => `-s ${formatPrefix(range)} ${inbound} -j ACCEPT`),
    // The new node of a migrated VM does not know the connections that the VM has opened.
    ...(cluster.length === 0
      ? []
      : [`${inbound} -p tcp -m tcp --dport 32768:65535 --tcp-flags SYN,ACK ACK -j ACCEPT`]),
    `${inbound} -j DROP`,
  ];
}
