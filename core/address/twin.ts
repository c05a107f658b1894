// A holder's IPv6 address, its twin, is the node's IPv6 prefix plus its IPv4 address: with fd00:77::/64, 10.77.0.5 has fd00:77::a4d:5.

import { type Ip, ip, ipFamily, ipFromNumber, ipToNumber } from "./address.ts";
import type { SubnetFault } from "./node-subnet.ts";
import {
  type Prefix,
  containsIp,
  containsPrefix,
  formatPrefix,
  hasHostBits,
  overlaps,
  parsePrefix,
  prefixOf,
} from "./prefix.ts";

/** Every node's bridge has this address, so that a migrated VM keeps its default route. */
export const LINK_LOCAL_ROUTER: Ip = ip("fe80::1");

/** RFC 4193 and RFC 4291. */
const UNIQUE_LOCAL = prefixOf(ip("fc00::"), 7);
const GLOBAL_UNICAST = prefixOf(ip("2000::"), 3);
const SHORTEST = 16;
/** The twin of the smallest subnet, a /30. */
const LONGEST = 126;

/** Reads a node's IPv6 prefix. A text says why the input is none, as in "has host bits set". */
export function parseIpv6Prefix(text: string): Prefix | string {
  const prefix = parsePrefix(text);
  if (prefix?.family !== 6) return "is not an IPv6 prefix such as fd00:77::/64";
  if (hasHostBits(text)) return `has host bits set; the prefix is ${formatPrefix(prefix)}`;
  if (prefix.length < SHORTEST || prefix.length > LONGEST)
    return `must have a length from /${SHORTEST} to /${LONGEST}`;
  if (!isPrivate(prefix) && !containsPrefix(GLOBAL_UNICAST, prefix))
    return "is neither private (fc00::/7) nor global (2000::/3)";
  return prefix;
}

export const isPrivate = (prefix: Prefix): boolean => containsPrefix(UNIQUE_LOCAL, prefix);

/** How many low bits of an IPv4 address its twin holds: all 32 up to a /96. */
export const twinBits = ({ length }: Prefix): number => Math.min(32, 128 - length);

const twinNumber = (prefix: Prefix, ipv4: bigint): bigint =>
  prefix.base | BigInt.asUintN(twinBits(prefix), ipv4);

export const twinOf = (prefix: Prefix, ipv4: Ip): Ip =>
  ipFromNumber(6, twinNumber(prefix, ipToNumber(ipv4)));

/** The twins of an IPv4 range: a /24 gives a /120. A range that is too large for the prefix gives the whole prefix. */
export const twinPrefix = (prefix: Prefix, range: Prefix): Prefix => ({
  family: 6,
  base: twinNumber(prefix, range.base),
  length: Math.max(prefix.length, 96 + range.length),
});

/** The IPv4 address whose twin this is. Behind a prefix longer than /96, it is found only in `ranges`, which supply the high bits. */
export function ipv4OfTwin(prefix: Prefix, twin: Ip, ranges: readonly Prefix[]): Ip | undefined {
  const low = ipToNumber(twin) - prefix.base;
  if (!containsIp(prefix, twin) || low >> 32n !== 0n) return undefined;
  if (twinBits(prefix) === 32) return ipFromNumber(4, low);
  const range = ranges.find((one) => containsIp(twinPrefix(prefix, one), twin));
  return range && ipFromNumber(4, range.base | low);
}

/** A node's prefix with the IPv4 blocks that it serves. */
export interface Twins {
  readonly prefix: Prefix;
  readonly ranges: readonly Prefix[];
  /** The IPv4 addresses of the pods that started without their twin. */
  readonly lacking?: { has(ip: Ip): boolean } | undefined;
}

/** The address under which the ledger knows `address`: the IPv4 address for a twin, else itself. */
export const leaseAddress = ({ prefix, ranges }: Twins, address: Ip): Ip =>
  (ipFamily(address) === 6 && ipv4OfTwin(prefix, address, ranges)) || address;

/** Why two addresses of these IPv4 ranges would have one twin; undefined if none would. The ranges may overlap. */
export function twinCollision(prefix: Prefix, ranges: readonly Prefix[]): SubnetFault | undefined {
  if (twinBits(prefix) === 32) return undefined;
  const own = ranges.filter(({ family }) => family === 4);
  const large = own.find(({ length }) => 32 - length > twinBits(prefix));
  if (large !== undefined)
    return {
      reason: `is too small for ${formatPrefix(large)}: two holders would get the same IPv6 address`,
      hint: `use an IPv6 prefix of /${96 + large.length} or shorter, or a smaller IPv4 range`,
    };
  for (const [index, one] of own.entries()) {
    const twins = twinPrefix(prefix, one);
    const other = own
      .slice(index + 1)
      .find((range) => !overlaps(one, range) && overlaps(twins, twinPrefix(prefix, range)));
    if (other !== undefined)
      return {
        reason: `gives ${formatPrefix(one)} and ${formatPrefix(other)} the same IPv6 addresses`,
        hint: `use IPv4 ranges that differ in their low ${twinBits(prefix)} bits, or an IPv6 prefix of /96 or shorter`,
      };
  }
  return undefined;
}
