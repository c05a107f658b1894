// What a ready node looks like, as data.

import type { Platform } from "#core/platforms.ts";
import {
  type Family,
  type Ip,
  type Mac,
  familyBits,
  ipFamily,
  ipToNumber,
  parseMac,
} from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import {
  type BridgeBlock,
  type BridgeBlocks,
  blocksOf,
  lentSubnets,
  sharedSubnets,
} from "./bridge-blocks.ts";
import { isGoRule } from "./go-rules.ts";
import type { DesiredSysctl, NodeTable } from "./machine.ts";
import { destination, ofFamily, postroutingRules } from "./nat-rules.ts";
import { sourceCheckSysctls } from "./source-checks.ts";
import { coverOf } from "./uplinks.ts";

export interface NodeNetwork extends BridgeBlocks {
  readonly bridge: string;
  readonly mtu: number;
  readonly platform: Platform;
  readonly primaryNic?: string;
  readonly secondaryNics: readonly string[];
  /** The interfaces of the default routes, such as a VPN's. */
  readonly exitNics?: readonly string[];
  /** The interfaces that lead to the cluster's other nodes. */
  readonly peerNics?: readonly string[];
  /** The other nodes route through the primary NIC's address. */
  readonly isPrimaryNextHop?: boolean;
  /** The ranges of the cluster's other nodes. */
  readonly clusterCidrs?: readonly Prefix[];
  /** The source prefixes of other nodes' VMs. */
  readonly peerSources?: readonly Prefix[];
  /** The source prefixes of VMs. */
  readonly sourceCidrs?: readonly Prefix[];
  readonly masquerade: boolean;
  readonly noMasqueradeCidrs: readonly Prefix[];
  /** Frames that cross another bridge are not masqueraded. */
  readonly exemptsBridged?: boolean;
  readonly dropCidrs: readonly Prefix[];
  /** Drops forwarded traffic from the bridge to the node's own subnet. */
  readonly dropInternalAccess: boolean;
  /** Guests' ports cannot talk to one another below the router; `strict`: nor through it. */
  readonly guestIsolation: boolean | "strict";
  readonly manageIptables: boolean;
  readonly ipv6Prefix?: Prefix | undefined;
  /** Absent: a private prefix is masqueraded, and a global one is not. */
  readonly masqueradesIpv6?: boolean | undefined;
  /** The node has a prefix that it cannot serve safely, so the bridge takes no IPv6. */
  readonly refusesIpv6?: boolean;
  /** Over IPv6, only replies and the cluster's traffic come in from outside. */
  readonly dropsIpv6Inbound?: boolean | undefined;
  /** The IPv6 addresses and blocks of the cluster's other nodes. */
  readonly ipv6Nodes?: { readonly addresses: readonly Ip[]; readonly blocks: readonly Prefix[] };
}

export interface DesiredChain {
  readonly family: Family;
  readonly table: NodeTable;
  /** The built-in chain that jumps to ours. */
  readonly from: string;
  /** `last`: behind the host's rules, before its final catch-all. */
  readonly jump: "first" | "last";
  readonly chain: string;
  /** As iptables-save words them, without `-A <chain>`. A chain without rules is removed. */
  readonly rules: readonly string[];
  /** Whether a rule of the built-in chain is the Go version's: ours stand in its place. */
  readonly replaces: (rule: string) => boolean;
}
export interface DesiredNode {
  readonly bridge: { readonly name: string; readonly mac: Mac; readonly mtu: number };
  /** The bridge's addresses. */
  readonly gateways: readonly { readonly ip: Ip; readonly length: number }[];
  /** The subnets behind the bridge. */
  readonly subnets: readonly Prefix[];
  /** Interfaces that are up and carry no IPv4 address. */
  readonly bareNics: readonly string[];
  /** Set before the bridge is up: what a guest sends configures nothing on the node. */
  readonly bridgeSysctls: readonly DesiredSysctl[];
  readonly sysctls: readonly DesiredSysctl[];
  /** Empty when iptables are not ours to manage, and for IPv6 subnets. */
  readonly chains: readonly DesiredChain[];
}

/** Marks a bridge as made by us (its ifalias): it lives and dies with the bridge itself. */
export const BRIDGE_ALIAS = "cocoon-net";
const DROP_CHAIN = "COCOON-NET-DROP";
export const FORWARD_CHAIN = "COCOON-NET-FORWARD";
export const POSTROUTING_CHAIN = "COCOON-NET-POSTROUTING";
/** Whether IPv4 packets that come in by the bridge are forwarded: the kernel's own switch, beside every rule. */
export const forwardingKey = (bridge: string): string => `net/ipv4/conf/${bridge}/forwarding`;
export const FORWARDING_KEY = "net/ipv4/ip_forward";
/** Dynamic neighbours that a full /16 of guests may need; permanent ones do not count. */
const NEIGHBOUR_THRESHOLDS = [8_192, 65_536, 131_072] as const;

export function desiredNode(network: NodeNetwork): DesiredNode {
  const { bridge, gateway, mtu, sourceCidrs = [] } = network;
  return {
    bridge: { name: bridge, mac: bridgeMac(gateway), mtu },
    gateways: blocksOf(network).map(gatewayIn),
    subnets: blocksOf(network)
      .flatMap(({ subnet }) => (subnet.family === 4 ? subnet : []))
      .concat(sourceCidrs),
    bareNics: network.secondaryNics,
    bridgeSysctls: bridgeSysctlsOf(bridge),
    sysctls: sysctlsOf(network),
    chains: network.manageIptables && network.subnet.family === 4 ? chainsOf(network) : [],
  };
}

/** A shared subnet must not be routed to the bridge as a whole. */
export const gatewayIn = ({ subnet, gateway, isShared }: BridgeBlock) => ({
  ip: gateway,
  length: isShared ? familyBits(subnet.family) : subnet.length,
});

/** A fixed, locally administered MAC: without one a bridge takes a port's and guests lose their gateway. */
function bridgeMac(gateway: Ip): Mac {
  const low = BigInt.asUintN(32, ipToNumber(gateway)).toString(16).padStart(8, "0");
  const octets = low.match(/../g) ?? [];
  const mac = parseMac(["02", "cc", ...octets].join(":"));
  if (mac === undefined) throw new RangeError(`no MAC follows from the gateway ${gateway}`);
  return mac;
}

/** Whether router advertisements that come in by the interface give the node addresses and routes. */
export const advertisementsKey = (nic: string): string => `net/ipv6/conf/${nic}/accept_ra`;

/** A link-local address stays: without one the kernel finds no IPv6 neighbour for what it forwards. */
function bridgeSysctlsOf(bridge: string): readonly DesiredSysctl[] {
  const values = {
    [advertisementsKey(bridge)]: 0,
    [`net/ipv6/conf/${bridge}/accept_redirects`]: 0,
    // An address of the node is its own, whoever claims it.
    [`net/ipv6/conf/${bridge}/accept_dad`]: 0,
    [`net/ipv4/conf/${bridge}/accept_redirects`]: 0,
    [`net/ipv4/conf/${bridge}/accept_source_route`]: 0,
    // A neighbour is learned by asking, not from what nobody asked for.
    [`net/ipv4/conf/${bridge}/arp_accept`]: 0,
    // The node answers and asks by ARP as the gateway only, not with addresses of its other interfaces.
    [`net/ipv4/conf/${bridge}/arp_ignore`]: 1,
    [`net/ipv4/conf/${bridge}/arp_announce`]: 2,
  };
  return Object.entries(values).map(([key, value]) => ({ key, value, rule: "exactly" }));
}

function sysctlsOf(network: NodeNetwork): readonly DesiredSysctl[] {
  const { bridge, subnet, guestIsolation } = network;
  // Without a prefix no rule is made for an IPv6 range: the node takes no IPv6 from the bridge, and so forwards none to the range.
  const hasNoRules = subnet.family === 4 && network.ipv6Prefix === undefined;
  const refusesIpv6 =
    network.refusesIpv6 ?? (hasNoRules && network.dropCidrs.some(({ family }) => family === 6));
  const isSplit = sharedSubnets(network).length + lentSubnets(network).length > 0;
  const exactly = (key: string, value: number): DesiredSysctl => ({ key, value, rule: "exactly" });
  return [
    exactly(FORWARDING_KEY, 1),
    exactly(forwardingKey(bridge), 1),
    ...(refusesIpv6 ? [exactly(`net/ipv6/conf/${bridge}/disable_ipv6`, 1)] : []),
    ...sourceCheckSysctls(network),
    // A redirect names a next hop that isolation forbids. The kernel sends it unless both settings are off.
    ...["all", bridge].map((nic) => exactly(`net/ipv4/conf/${nic}/send_redirects`, 0)),
    ...(guestIsolation === true
      ? isolationSysctls(bridge)
      : [exactly(`net/ipv4/conf/${bridge}/proxy_arp_pvlan`, 0)]),
    // A guest takes its whole subnet for its neighbours: the bridge answers for those that are elsewhere.
    ...(isSplit ? [exactly(`net/ipv4/conf/${bridge}/proxy_arp`, 1)] : []),
    // The kernel's own way is to answer for others after up to 0.8 s.
    ...(isSplit && guestIsolation !== true ? [noProxyDelay(bridge)] : []),
    ...neighbourLimits(ipFamily(network.gateway)),
  ];
}

export const neighbourLimits = (family: Family): readonly DesiredSysctl[] =>
  NEIGHBOUR_THRESHOLDS.map((value, index) => ({
    key: `net/ipv${family}/neigh/default/gc_thresh${index + 1}`,
    value,
    rule: "at-least",
  }));

/** The bridge answers for guests on other ports (RFC 3069), and at once: the kernel's own way is to wait up to 0.8 s. */
function isolationSysctls(bridge: string): readonly DesiredSysctl[] {
  return [
    { key: `net/ipv4/conf/${bridge}/proxy_arp_pvlan`, value: 1, rule: "exactly" },
    noProxyDelay(bridge),
  ];
}

const noProxyDelay = (bridge: string): DesiredSysctl => ({
  key: `net/ipv4/neigh/${bridge}/proxy_delay`,
  value: 0,
  rule: "exactly",
});

/** The kernel runs table mangle before table filter, and an ACCEPT in one table does not skip another. */
export function chainsOf(network: NodeNetwork): readonly DesiredChain[] {
  const { family } = network.subnet;
  return [
    {
      family,
      table: "mangle",
      from: "FORWARD",
      jump: "first",
      chain: DROP_CHAIN,
      rules: dropRules(network),
      replaces: () => false,
    },
    {
      family,
      table: "filter",
      from: "FORWARD",
      jump: "last",
      chain: FORWARD_CHAIN,
      rules: forwardRules(network),
      replaces: (rule) => family === 4 && isGoRule(network, "FORWARD", rule),
    },
    {
      family,
      table: "nat",
      from: "POSTROUTING",
      jump: "first",
      chain: POSTROUTING_CHAIN,
      rules: postroutingRules(network),
      replaces: (rule) => family === 4 && isGoRule(network, "POSTROUTING", rule),
    },
  ];
}

function dropRules(network: NodeNetwork): readonly string[] {
  const { bridge, primaryNic } = network;
  const drops = [...network.dropCidrs, ...internalRanges(network)];
  // What comes for an address that nobody holds would go back to where it came from, and come again.
  const returning = primaryNic === undefined ? [] : sharedSubnets(network);
  return [
    ...ofFamily(network, drops).map((cidr) => `${destination(cidr)}-i ${bridge} -j DROP`),
    ...returning.map((cidr) => `${destination(cidr)}-i ${primaryNic} -o ${primaryNic} -j DROP`),
  ];
}

/**
 * The VPC delivers through the secondary NICs, or through the primary one if there are none. So does a separate link between the
 * nodes. Every other way out carries only what guests begin, and the replies.
 */
function forwardRules(network: NodeNetwork): readonly string[] {
  const { bridge, primaryNic, secondaryNics, exitNics = [], clusterCidrs = [] } = network;
  if (isWildcard(bridge)) return [];
  const primary = primaryNic === undefined ? [] : [primaryNic];
  const between = (network.peerNics ?? []).filter((nic) => !exitNics.includes(nic));
  const delivering = [
    ...new Set([...(secondaryNics.length === 0 ? primary : secondaryNics), ...between]),
  ];
  const exits = [...new Set([...primary, ...exitNics])].filter((nic) => !delivering.includes(nic));
  const named = (nics: readonly string[]) => nics.filter((nic) => !isWildcard(nic));
  return [
    ...named(delivering).flatMap((nic) => [
      `-i ${bridge} -o ${nic} -j ACCEPT`,
      `-i ${nic} -o ${bridge} -j ACCEPT`,
    ]),
    ...named(exits).flatMap((nic) => [
      `-i ${bridge} -o ${nic} -j ACCEPT`,
      `-i ${nic} -o ${bridge} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`,
    ]),
    // Most packets enter or leave the node, and each earlier rule costs them time.
    `-i ${bridge} -o ${bridge} -j ACCEPT`,
    // A router outside the cluster still sends a moved address, and its VM's source prefixes, to the node of its block.
    ...named([...new Set([...primary, ...between])]).flatMap((nic) =>
      [...lentSubnets(network), ...ofFamily(network, network.peerSources ?? [])].map(
        (cidr) => `${destination(cidr)}-i ${nic} -o ${nic} -j ACCEPT`,
      ),
    ),
    ...ofFamily(network, clusterCidrs).flatMap((cidr) => [
      `${cidr.length === 0 ? "" : `-s ${formatPrefix(cidr)} `}-o ${bridge} -j ACCEPT`,
      `${destination(cidr)}-i ${bridge} -j ACCEPT`,
    ]),
  ];
}

/** iptables reads `eth+` as every interface whose name begins with `eth`, and has no escape for it. */
export const isWildcard = (nic: string): boolean => nic.endsWith("+");

/** The node's own addresses, where traffic from the bridge to them is to be dropped. */
export const internalRanges = (network: NodeNetwork): readonly Prefix[] =>
  network.dropInternalAccess
    ? blocksOf(network)
        .flatMap(({ subnet, isShared, ips = [] }) => (isShared ? coverOf(ips) : [subnet]))
        .concat(network.sourceCidrs ?? [])
    : [];
