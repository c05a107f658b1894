// An IPv6 prefix that is a part of the uplink's own network, as on a rented server with one /64.

import { type Ip, ipFamily } from "./address.ts";
import { type Prefix, containsIp, containsPrefix, overlaps, prefixOf } from "./prefix.ts";

/** RFC 4291. Providers also configure such a link's address as a /128. */
const LINK_LENGTH = 64;

interface HostAddress {
  readonly ip: Ip;
  readonly length: number;
}

/** Whether the link's router asks for the prefix's addresses by neighbour solicitation. */
export const isOnLink = (prefix: Prefix, { ip, length }: HostAddress): boolean =>
  ipFamily(ip) === 6 && containsPrefix(prefixOf(ip, Math.min(length, LINK_LENGTH)), prefix);

/** An uplink's network may contain the prefix. Any other network must lie apart from it. */
export const clashes = (prefix: Prefix, { ip, length }: HostAddress, isUplink: boolean): boolean =>
  isUplink ? containsIp(prefix, ip) : overlaps(prefix, prefixOf(ip, length));

/** A /80 of the address's /64 without that address, and without the /80s at both ends, where routers usually are. */
export function freePart(ip: Ip): Prefix {
  const { base } = prefixOf(ip, LINK_LENGTH);
  const part = (index: bigint): Prefix => ({ family: 6, base: base + (index << 48n), length: 80 });
  return part(containsIp(part(1n), ip) ? 2n : 1n);
}

/** The /80 that follows the address's own, so that each further node on a link is led to another one. */
export function partAfter(ip: Ip): Prefix {
  const { base } = prefixOf(ip, LINK_LENGTH);
  const index = (prefixOf(ip, 80).base - base) >> 48n;
  return { family: 6, base: base + (((index % 0xfffen) + 1n) << 48n), length: 80 };
}
