// What the policies' rules are built from, and the pieces of nft text that several chains share.

import type { Family, Ip, Mac } from "#core/address/address.ts";
import { type Prefix, formatPrefix, outermost } from "#core/address/prefix.ts";
import { type AddressRange, type Service, formatPorts, formatRange } from "#core/policy/entry.ts";
import type { Policy } from "#core/policy/policy.ts";

export interface PolicyRules {
  readonly bridge: string;
  /** Undefined while the bridge does not exist. */
  readonly bridgeMac: Mac | undefined;
  /** All except `open`. */
  readonly policies: ReadonlyMap<string, Policy>;
  readonly defaultPolicy: string;
  /** The node's subnets, of both families. */
  readonly subnets: readonly Prefix[];
  readonly ipv6Prefix: Prefix | undefined;
  /** What is not the internet, whatever its addresses are: the ranges of the node and of its cluster. */
  readonly internal: readonly Prefix[];
  readonly dnsServers: readonly Ip[];
  /** The node's address of each family on which the resolvers listen, and the port for each policy with a domain. */
  readonly resolverAddresses: readonly Ip[];
  readonly resolverPorts: ReadonlyMap<string, number>;
  /** The destinations of `dhcp.routes` that have a router VM. */
  readonly behindRouters: readonly Prefix[];
}

export const FAMILIES = [
  { family: 4, ip: "ip" },
  { family: 6, ip: "ip6" },
] as const;
export const DISCOVERY = "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255";
/** keepalived may wrap VRRP in AH. */
export const VRRP = "meta l4proto { 51, 112 }";
export const TO_ROUTER =
  "icmpv6 type { nd-router-solicit, nd-neighbor-solicit, nd-neighbor-advert }";

export function serviceMatch(service: Service | undefined, port: string): string {
  if (service === undefined) return "";
  const { protocol, ports } = service;
  if (protocol === "icmp") return "meta l4proto { icmp, ipv6-icmp } ";
  return `meta l4proto ${protocol} ${ports === undefined ? "" : `ct ${port} ${formatPorts(ports)} `}`;
}

export const rangeSet = (ranges: readonly AddressRange[]): string =>
  `{ ${ranges.map(formatRange).join(", ")} }`;

/** An anonymous set of the family's prefixes, or nothing if there are none. */
export function within(prefixes: readonly Prefix[], family: Family): readonly string[] {
  const own = outermost(prefixes).filter((prefix) => prefix.family === family);
  return own.length === 0 ? [] : [`{ ${own.map(formatPrefix).join(", ")} }`];
}
