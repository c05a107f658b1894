// The parts from which the guards' nftables text is built, and the words in which the address families differ.

import type { Family, Ip } from "#core/address/address.ts";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { LINK_LOCAL_ROUTER, twinBits, twinOf, twinPrefix } from "#core/address/twin.ts";

export interface RuleAddresses {
  /** The node's IPv4 subnets in CIDR notation, and their gateways. */
  readonly subnets: readonly string[];
  readonly gateways: readonly Ip[];
  /** In CIDR notation. Undefined: IPv6 is off, and its addresses are not checked. */
  readonly ipv6Prefix?: string | undefined;
}

export interface RuleFamily extends Pick<RuleAddresses, "subnets" | "gateways"> {
  readonly family: Family;
  /** nft's name for the header. */
  readonly ip: "ip" | "ip6";
  /** Ends the name of each set that holds addresses of this family. */
  readonly suffix: "" | "6";
  readonly hasSourcePrefixes: boolean;
}

/** IPv4 comes first. */
export function familiesOf({ subnets, gateways, ipv6Prefix }: RuleAddresses): RuleFamily[] {
  const prefix = parsePrefix(ipv6Prefix ?? "");
  const families: RuleFamily[] = [
    { family: 4, ip: "ip", suffix: "", subnets, gateways, hasSourcePrefixes: true },
  ];
  if (prefix !== undefined)
    families.push({
      family: 6,
      ip: "ip6",
      suffix: "6",
      subnets: subnets
        .flatMap((subnet) => parsePrefix(subnet) ?? [])
        .map((subnet) => formatPrefix(twinPrefix(prefix, subnet))),
      gateways: [LINK_LOCAL_ROUTER, ...gateways.map((gateway) => twinOf(prefix, gateway))],
      // Behind a longer prefix, their twins would be those of other holders.
      hasSourcePrefixes: twinBits(prefix) === 32,
    });
  return families;
}

export const hook = (name: string, priority: number): string =>
  `type filter hook ${name} priority ${priority}; policy accept;`;

/** The kernel allocates buckets by the size. A bridge has at most 1,024 ports, and deleted ones stay until their timeout. */
export const perPort = (name: string, timeout: string): string =>
  `  set ${name} { type ifname; size 8192; flags dynamic,timeout; timeout ${timeout}; }`;

export const chain = (name: string, rules: readonly string[]): string =>
  [`  chain ${name} {`, ...rules.map((rule) => `    ${rule}`), "  }"].join("\n");
