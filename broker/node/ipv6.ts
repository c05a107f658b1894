// What a node with an IPv6 prefix needs beside its IPv4 set-up: the same addresses and rules, for the twins of its blocks.

import {
  type Prefix,
  containsPrefix,
  overlaps,
  prefixAddress,
  prefixOf,
} from "#core/address/prefix.ts";
import {
  LINK_LOCAL_ROUTER,
  isPrivate,
  twinBits,
  twinCollision,
  twinOf,
  twinPrefix,
} from "#core/address/twin.ts";
import { isCloud } from "#core/platforms.ts";
import { type BridgeBlock, blocksOf } from "./bridge-blocks.ts";
import {
  type DesiredChain,
  type DesiredNode,
  type NodeNetwork,
  advertisementsKey,
  desiredNode,
  gatewayIn,
  neighbourLimits,
} from "./desired.ts";
import { ipv6Chains, linkLocalDrops } from "./ipv6-chains.ts";
import type { DesiredSysctl } from "./machine.ts";

/** Unlike IPv4, the kernel has no switch for one interface: its own key only marks the node as a router there. */
export const ipv6ForwardingKey = (nic = "all"): string => `net/ipv6/conf/${nic}/forwarding`;
export const ipv6OffKey = (nic: string): string => `net/ipv6/conf/${nic}/disable_ipv6`;
/** The length of a VPC's private range in Google Cloud. */
const SITE_LENGTH = 48;

/** What the host shows. */
export interface Ipv6Host {
  /** The interfaces of the IPv6 default routes. */
  readonly exitNics?: readonly string[];
  /** The interfaces, and `default`, that take router advertisements and must go on doing so. */
  readonly autoconfigured?: readonly string[];
  /** An earlier set-up of this boot had a prefix, so its rules may stand. */
  readonly wasSetUp?: boolean;
  /** The kernel has no IPv6. */
  readonly lacksIpv6?: boolean;
  /** The uplink whose network contains the prefix. */
  readonly onLinkNic?: string | undefined;
}

/** The desired state of both families. */
export function desiredDualStack(network: NodeNetwork, host: Ipv6Host = {}): DesiredNode {
  const ipv4 = desiredNode(network);
  const { ipv6Prefix, bridge } = network;
  if (ipv6Prefix === undefined) {
    const rules = host.lacksIpv6 === true ? [] : linkLocalDrops(network);
    const own = ipv4.chains.map((chain) => asIpv6(chain, chain.table === "mangle" ? rules : []));
    const chains = own.filter((chain) => host.wasSetUp === true || chain.rules.length > 0);
    return { ...ipv4, chains: [...ipv4.chains, ...chains] };
  }
  const twins = { ...twinNetwork(network, ipv6Prefix), exitNics: host.exitNics ?? [] };
  const exactly = (key: string, value: number): DesiredSysctl => ({ key, value, rule: "exactly" });
  return {
    ...ipv4,
    gateways: [
      ...ipv4.gateways,
      ...blocksOf(twins).map(gatewayIn),
      { ip: LINK_LOCAL_ROUTER, length: 64 },
    ],
    subnets: [
      ...ipv4.subnets,
      ...blocksOf(twins).map(({ subnet }) => subnet),
      ...(twins.sourceCidrs ?? []),
    ],
    bridgeSysctls: [...ipv4.bridgeSysctls, exactly(ipv6OffKey(bridge), 0)],
    sysctls: [
      ...ipv4.sysctls,
      // These come first: turning forwarding on deletes the default routes that were learned with accept_ra 1.
      ...(host.autoconfigured ?? []).map((nic): DesiredSysctl => ({
        key: advertisementsKey(nic),
        value: 2,
        rule: "if-on",
      })),
      ...(host.onLinkNic === undefined ? [] : proxySysctls(host.onLinkNic)),
      exactly(ipv6ForwardingKey(), 1),
      exactly(ipv6ForwardingKey(bridge), 1),
      ...neighbourLimits(6),
    ],
    chains: network.manageIptables ? [...ipv4.chains, ...ipv6Chains(twins, ipv6Prefix)] : [],
  };
}

/** The kernel answers a router's unicast probe only with the setting for `all`. By default it waits up to 0.8 s to answer. */
export const proxySysctls = (nic: string): readonly DesiredSysctl[] => [
  { key: "net/ipv6/conf/all/proxy_ndp", value: 1, rule: "exactly" },
  { key: `net/ipv6/neigh/${nic}/proxy_delay`, value: 0, rule: "exactly" },
];

const asIpv6 = (chain: DesiredChain, rules: readonly string[]): DesiredChain => ({
  ...chain,
  family: 6,
  rules,
  replaces: () => false,
});

/** The network as IPv6 sees it. The lists of ranges keep both families, and the rules take their own. */
function twinNetwork(network: NodeNetwork, prefix: Prefix): NodeNetwork {
  const { clusterCidrs = [], sourceCidrs = [], platform } = network;
  const twinBlock = ({ subnet, gateway, isShared, ips }: BridgeBlock): BridgeBlock => ({
    subnet: twinPrefix(prefix, subnet),
    gateway: twinOf(prefix, gateway),
    isShared,
    ips: ips?.map((ip) => twinOf(prefix, ip)),
  });
  const own = blocksOf(network).map(({ subnet }) => subnet);
  const all = [...own, ...clusterCidrs];
  const held = twinCollision(prefix, all) === undefined ? all : own;
  const site =
    isCloud(platform) && isPrivate(prefix) ? [prefixOf(prefixAddress(prefix), SITE_LENGTH)] : [];
  return {
    ...network,
    ...twinBlock(network),
    blocks: (network.blocks ?? []).map(twinBlock),
    away: (network.away ?? []).map((ip) => twinOf(prefix, ip)),
    sourceCidrs: twinBits(prefix) === 32 ? twinRanges(prefix, sourceCidrs, held) : [],
    masquerade: network.masqueradesIpv6 ?? isPrivate(prefix),
    noMasqueradeCidrs: [...network.noMasqueradeCidrs, ...site],
    dropCidrs: [...network.dropCidrs, ...twinRanges(prefix, network.dropCidrs, held)],
  };
}

/** Behind a prefix longer than /96 the twins of all addresses repeat, so only those in `held` count. */
function twinRanges(
  prefix: Prefix,
  ranges: readonly Prefix[],
  held: readonly Prefix[],
): readonly Prefix[] {
  const parts = (range: Prefix): readonly Prefix[] =>
    twinBits(prefix) === 32
      ? [range]
      : held
          .filter((block) => overlaps(block, range))
          .map((block) => (containsPrefix(block, range) ? range : block));
  return ranges
    .filter(({ family }) => family === 4)
    .flatMap(parts)
    .map((range) => twinPrefix(prefix, range));
}
