// The nftables rules for what the operator grants single VMs: direct traffic with other VMs, and further source prefixes.
// A router VM's port is not isolated. Partners stay isolated from all VMs except each other.

import { type Mac, ipFromNumber } from "#core/address/address.ts";
import type { RuleFamily } from "./rule-text.ts";

/** A node has these rules only while a VM needs them. */
export interface GrantRules {
  readonly hasPartners: boolean;
  /** The destinations of `dhcp.routes` that have a router, in CIDR notation. */
  readonly routed: readonly string[];
  /** The lengths of all source prefixes, in ascending order. */
  readonly sourceLengths: readonly number[];
  readonly bridgeMac?: Mac | undefined;
}

export const hasDirectVms = (grants: GrantRules | undefined): boolean =>
  grants !== undefined && (grants.hasPartners || grants.routed.length > 0);

/**
 * The node answers ARP for other VMs, except under strict isolation. Where that answer is good enough, ARP does not pass, so
 * that unicast still meets the node's firewall and NAT.
 */
export const partnerRules = (strict: boolean): readonly string[] =>
  (strict
    ? [""]
    : ["ether type != arp ", "iifname . arp daddr ip @onlink ", "oifname . arp saddr ip @onlink "]
  ).map((match) => `${match}iifname . oifname @partners accept`);

/** A port's isolation flag has no exceptions. These rules replace it on the ports of partners. */
export const PARTNER_ISOLATION: readonly string[] = [
  "iifname @floating oifname != @shared drop",
  "oifname @floating iifname != @shared drop",
];

/** Stops the node's proxy ARP where a VM must answer itself. A packet that is sent to the node has lost its next hop. */
export const proxyArpRules = (bridgeMac: Mac): readonly string[] =>
  [
    "arp saddr ip @next_hops",
    "oifname @routers arp saddr ip @vms",
    "oifname . arp saddr ip @onlink",
  ].map((match) => `arp saddr ether ${bridgeMac} ${match} drop`);

/**
 * With br_netfilter, a packet would be tracked on its way to a router VM. NAT is decided there once, so the node would not
 * masquerade the packet when the router forwards it unchanged.
 */
export function untrackedRules({ routed }: GrantRules, subnets: readonly string[]): string[] {
  const own = `{ ${[...new Set(subnets)].join(", ")} }`;
  return (subnets.length === 0 ? [] : routed)
    .flatMap((destination) => [
      `ip saddr ${own} ip daddr != ${own} ip daddr ${destination}`,
      `ip daddr ${own} ip saddr != ${own} ip saddr ${destination}`,
    ])
    .map((match) => `meta pkttype other iifname != @elsewhere ${match} notrack`);
}

/** For strict isolation. With br_netfilter it also sees bridged frames, which the bridge's rules have already judged. */
export function strictRules(
  grants: GrantRules,
  bridge: string,
  families: readonly RuleFamily[],
): readonly string[] {
  const direct = ["ether daddr @direct accept", "ether saddr @routers accept"];
  if (families.some(({ family }) => family === 6))
    direct.push("ip6 daddr @router_ips6 accept", "ip6 saddr . ip6 daddr @partner_ips6 accept");
  return [
    ...(hasDirectVms(grants) ? direct : []),
    ...eachLength(grants, families).map(
      ([{ ip, suffix }, key]) =>
        `oifname "${bridge}" ${key(`${ip} daddr`)} @prefixes${suffix} counter drop`,
    ),
  ];
}

/** `arp` matches IPv4 over Ethernet. */
export function sourceRules(
  grants: GrantRules,
  families: readonly RuleFamily[],
  arp: string,
): readonly string[] {
  const subnets = families[0]?.subnets ?? [];
  const own = `{ ${[...new Set(subnets)].join(", ")} }`;
  // A router delivers replies to VMs, and forwards their packets. It may use foreign sources for nothing else.
  const forwarded = grants.routed
    .flatMap((destination) => [
      `meta pkttype other ip daddr ${own} ip saddr != ${own} ip saddr ${destination}`,
      `ip saddr @clients ip daddr != ${own} ip daddr ${destination}`,
    ])
    .map((match) => `iifname @routers iifname . ether saddr @macs ${match} accept`);
  const prefixes = eachLength(grants, families).flatMap(([{ family, ip, suffix }, key]) => {
    // The pool may have grown into the prefix.
    const inPrefix = (source: string): string =>
      `${source} != @leased${suffix} iifname . ${key(source)} @prefixes${suffix} accept`;
    return [
      `ether type ${ip} ${inPrefix(`${ip} saddr`)}`,
      ...(family === 4
        ? [`${arp} iifname . arp saddr ether @macs ${inPrefix("arp saddr ip")}`]
        : []),
    ].map((rule) => `iifname . ether saddr @macs ${rule}`);
  });
  return [...prefixes, ...(subnets.length === 0 ? [] : forwarded)];
}

/** A prefix is in a set as its first and last address, so that one plain set holds all lengths. The function gives a field's key. */
const eachLength = (
  { sourceLengths }: GrantRules,
  families: readonly RuleFamily[],
): readonly (readonly [RuleFamily, (field: string) => string])[] =>
  families.flatMap((one) =>
    (one.hasSourcePrefixes ? sourceLengths : []).map((length) => {
      const hostBits = (1n << BigInt(32 - length)) - 1n;
      const [mask, hosts] = [~hostBits, hostBits].map((bits) => ipFromNumber(one.family, bits));
      const key = (field: string): string =>
        length === 32 ? `${field} . ${field}` : `${field} & ${mask} . ${field} | ${hosts}`;
      return [one, key] as const;
    }),
  );
