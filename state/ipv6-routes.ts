// The host's usable IPv6 routes of all tables, as /proc lists them.

import { readFileSync } from "node:fs";
import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, containsIp, prefixOf } from "#core/address/prefix.ts";
import { unlessMissing } from "#core/errors.ts";

/** RTF_REJECT: an unreachable, prohibited or blackhole route. */
const REJECTS = 0x200;
const ROUTE = /^(\w{32}) (\w+) \w+ \w+ (\w{32}) \w+ \w+ \w+ (\w+) /gm;

interface Ipv6Route {
  readonly destination: Prefix;
  /** `::` for a route without a router. */
  readonly via: Ip;
}

/** A VPN may route 2000::/3 in its place. */
export const hasDefaultRoute = (): boolean =>
  readIpv6Routes().some(({ destination }) => destination.length <= 3);

/** The host's default router, if its address lies in the prefix. */
export const routerIn = (prefix: Prefix): Ip | undefined =>
  readIpv6Routes().find(
    ({ destination, via }) => destination.length === 0 && containsIp(prefix, via),
  )?.via;

/** Empty where the kernel has no IPv6. */
function readIpv6Routes(): readonly Ipv6Route[] {
  const ip = (digits = "0"): Ip => ipFromNumber(6, BigInt(`0x${digits}`));
  return [...readTable().matchAll(ROUTE)].flatMap(([, base, length = "", via, flags = ""]) =>
    (Number.parseInt(flags, 16) & REJECTS) === 0
      ? { destination: prefixOf(ip(base), Number.parseInt(length, 16)), via: ip(via) }
      : [],
  );
}

function readTable(): string {
  try {
    return readFileSync("/proc/net/ipv6_route", "utf8");
  } catch (thrown) {
    return unlessMissing(thrown) ?? "";
  }
}
