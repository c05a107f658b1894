// The one definition of an available address: it is free, cools down, or is leased to a VM that is gone.
// Allocation takes them in that order. Every count, warning and limit of the node's pool uses this file.

import { type Ip, ipFamily } from "#core/address/address.ts";
import { type Pool, type RangeSet } from "#core/address/range.ts";
import { hasPort } from "#core/ledger/absence.ts";
import { type GuestLease, type Lease, isOfGuest } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { STATIC_POOL } from "#core/ledger/static-hosts.ts";
import { isAllocatable, isOfPool, placeOfFamily, poolSize } from "#core/space/pool.ts";

/** How many more holders the pool can serve. An ADD needs one address of each range set, so the scarcest set counts. */
export function availableIn(ledger: Ledger, pool: Pool): bigint {
  const bySet = pool.sets.map((set) => countAvailable(ledger, set));
  return bySet.reduce((least, next) => (next < least ? next : least), bySet[0] ?? 0n);
}

export const hasAvailable = (ledger: Ledger, pool: Pool): boolean =>
  pool.sets.length > 0 && pool.sets.every((set) => countAvailable(ledger, set, 1n) > 0n);

/** Whether a tenth of the pool's IPv4 addresses stays available when one more is taken. */
export function hasSpare(ledger: Ledger, pool: Pool): boolean {
  const set = pool.sets[placeOfFamily(pool, 4)] ?? [];
  const tenth = (poolSize(set) + 9n) / 10n;
  return countAvailable(ledger, set, tenth + 1n) > tenth;
}

/** How many addresses of the pool would be free without their reservation. */
export const idleReservations = (ledger: Ledger, pool: Pool): number =>
  [...ledger.reservations.all()].filter(({ ip }) => {
    const lease = ledger.lease(ip);
    // The pool may have grown over a static host, whose lease does not count as the pool's.
    const isUncounted = lease?.pool === STATIC_POOL || (lease ?? ledger.offer(ip)) === undefined;
    return isUncounted && isOfPool(pool, ip);
  }).length;

/** Whether nothing but a lease record keeps the address from a new holder. */
export const isOpen = (ledger: Ledger, ranges: RangeSet, ip: Ip): boolean =>
  ranges[0]?.family === ipFamily(ip) &&
  isAllocatable(ranges, ip) &&
  !ledger.isWithheld(ip) &&
  ledger.offer(ip) === undefined &&
  ledger.reservations.at(ip) === undefined;

/** The cooling addresses that a new holder may have, oldest first. They may be of any pool, because confs are renamed. */
export function* coolingIn(ledger: Ledger, ranges: RangeSet): Generator<Lease, undefined> {
  for (const lease of ledger.cooling())
    if (isOpen(ledger, ranges, lease.ip) && !ledger.holders.has(lease.ip)) yield lease;
}

/** The leases that may end early: those of gone VMs, longest gone first, and then those of VMs that a reboot ended. */
export function* reusableIn(ledger: Ledger, ranges: RangeSet): Generator<GuestLease, undefined> {
  const { ports } = ledger;
  if (!ports.canBlock()) return;
  for (const lease of ledger.absent("gone")) if (isReusable(ledger, ranges, lease)) yield lease;
  // These departures are not in the ledger yet.
  for (const mac of ports.departed())
    for (const lease of ledger.heldByGuest(mac))
      if (lease.absence?.state !== "gone" && isReusable(ledger, ranges, lease)) yield lease;
  for (const lease of ledger.absent("overdue"))
    if (ports.placement(lease.mac) === undefined && isReusable(ledger, ranges, lease)) yield lease;
}

export function isReusable(ledger: Ledger, ranges: RangeSet, lease: Lease): lease is GuestLease {
  const { ports } = ledger;
  if (!isOfGuest(lease) || lease.cocoon !== undefined || hasPort(ports, lease.mac)) return false;
  const isAwaited = (lease.absence?.state ?? "awaited") === "awaited";
  if (isAwaited && ports.placement(lease.mac) === undefined) return false;
  return ports.canBlock() && isOpen(ledger, ranges, lease.ip) && !ledger.holders.has(lease.ip);
}

/** The count may stop at `enough`. Addresses that another pool's leases took are not free here either. */
function countAvailable(ledger: Ledger, set: RangeSet, enough = poolSize(set)): bigint {
  const taken = set.map(({ family, first, last }) => ledger.space.countTaken(family, first, last));
  const untaken = poolSize(set) - taken.reduce((sum, count) => sum + count, 0n);
  const free = untaken < 0n ? 0n : untaken;
  const wanted = Number(enough - free);
  let count = 0;
  for (const leases of [coolingIn(ledger, set), reusableIn(ledger, set)])
    while (count < wanted && leases.next().done !== true) count++;
  return free + BigInt(count);
}
