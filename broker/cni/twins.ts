// The IPv6 half of an ADD: the twins of the leased address, of its gateway and of its routes.

import type { Ip } from "#core/address/address.ts";
import {
  type Prefix,
  containsIp,
  formatPrefix,
  prefixOf,
  prefixSize,
} from "#core/address/prefix.ts";
import { type Twins, leaseAddress, twinOf, twinPrefix } from "#core/address/twin.ts";
import type { RouteConf } from "./netconf.ts";
import type { Assigned, Result } from "./result.ts";

/** A request for a twin is a request for its IPv4 address. */
export const requestedIpv4 = (twins: Twins, requested: readonly Ip[]): readonly Ip[] => [
  ...new Set(requested.map((ip) => leaseAddress(twins, ip))),
];

export function withTwins(prefix: Prefix, result: Result): Result {
  const ips = result.ips.map(({ ip, prefixLength, gateway }): Assigned => ({
    ip: twinOf(prefix, ip),
    prefixLength: twinPrefix(prefix, prefixOf(ip, prefixLength)).length,
    ...(gateway !== undefined && { gateway: twinOf(prefix, gateway) }),
  }));
  const has = (dst: string): boolean => result.routes.some((route) => route.dst === dst);
  const outside = has("0.0.0.0/0") && !has("::/0") ? [{ dst: "::/0" }] : [];
  return {
    ...result,
    ips: [...result.ips, ...ips],
    routes: [...result.routes, ...outside, ...ips.flatMap(routesThroughNode)],
  };
}

/**
 * VMs send all IPv6 through the node. Two routes that cover the subnet make pods do the same: conntrack then sees both directions,
 * and an address that moves to another node stays reachable. The gateway's half comes last, because the kernel accepts a gateway only
 * while it is on the link.
 */
function routesThroughNode({ ip, prefixLength, gateway }: Assigned): readonly RouteConf[] {
  if (gateway === undefined || prefixLength === 128) return [];
  const low = { ...prefixOf(ip, prefixLength), length: prefixLength + 1 };
  return [low, { ...low, base: low.base + prefixSize(low) }]
    .toSorted((one, other) => Number(containsIp(one, gateway)) - Number(containsIp(other, gateway)))
    .map((half) => ({ dst: formatPrefix(half), gw: gateway }));
}
