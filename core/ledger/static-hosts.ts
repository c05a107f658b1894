// Static hosts: addresses of the node's subnet that are outside its pool, and that only a reservation can hand out.

import { type Ip, ipToNumber } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import type { Pool, Range } from "#core/address/range.ts";
import { NODE_POOL, isOfPool } from "#core/space/pool.ts";
import type { Ledger } from "./ledger.ts";

/** The leases of static hosts count under this name, because they use up nothing of the node's pool. */
export const STATIC_POOL = "static";

/** The address as a range of its own. Undefined unless it lies in one of the node's subnets and has not moved away. */
export function staticRange(pool: Pool, ip: Ip): Range | undefined {
  if (pool.name !== NODE_POOL) return undefined;
  const range = pool.sets.flat().find(({ subnet }) => containsIp(subnet, ip));
  return range && { ...range, first: ipToNumber(ip), last: ipToNumber(ip) };
}

/** Whether the node can hand out the address, from its pool or to a future static host. */
export const isOfSubnets = (pool: Pool, ip: Ip): boolean =>
  isOfPool(pool, ip) || staticRange(pool, ip) !== undefined;

/** Whether the address is the pool's or a static host's. A static host's lease outlasts its reservation. */
export function isServed(
  ledger: Pick<Ledger, "lease" | "reservations">,
  pool: Pool,
  ip: Ip,
): boolean {
  if (isOfPool(pool, ip)) return true;
  const lease = ledger.lease(ip);
  const isStaticHost =
    ledger.reservations.at(ip)?.outsidePool === true ||
    (lease?.pool === STATIC_POOL && lease.state === "leased");
  return isStaticHost && staticRange(pool, ip) !== undefined;
}

/** The pool name for a new lease of an address that is served. */
export const leasePoolOf = (pool: Pool, ip: Ip): string =>
  isOfPool(pool, ip) ? pool.name : STATIC_POOL;
