// How many more ADDs a pool can answer.

import { ipFamily } from "#core/address/address.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { STATIC_POOL } from "#core/ledger/static-hosts.ts";
import { isOfPool, placeOfFamily, poolSize } from "#core/space/pool.ts";
import { type Pool, type RangeSet, rangeFor } from "#core/address/range.ts";

/**
 * Free and cooling addresses of the pool's scarcest set, for an ADD needs one of each set. Cooling ones count: they are given
 * when nothing else is free. Addresses that another pool's leases took are not free here either.
 */
export function availableIn(ledger: Ledger, pool: Pool): bigint {
  const bySet = pool.sets.map((set) => freeIn(ledger, set) + coolingIn(ledger, set));
  return bySet.reduce((least, next) => (next < least ? next : least), bySet[0] ?? 0n);
}

/** Whether a tenth of the pool's IPv4 addresses stays available when one more is taken. */
export function hasSpare(ledger: Ledger, pool: Pool): boolean {
  const set = pool.sets[placeOfFamily(pool, 4)] ?? [];
  const tenth = (poolSize(set) + 9n) / 10n;
  const free = freeIn(ledger, set);
  return free > tenth || free + coolingIn(ledger, set) > tenth;
}

/** How many addresses of the pool would be free without their reservation. */
export const idleReservations = (ledger: Ledger, pool: Pool): number =>
  [...ledger.reservations.all()].filter(({ ip }) => {
    const lease = ledger.lease(ip);
    // The pool may have grown over a static host, whose lease does not count as the pool's.
    const isUncounted = lease?.pool === STATIC_POOL || (lease ?? ledger.offer(ip)) === undefined;
    return isUncounted && isOfPool(pool, ip);
  }).length;

function freeIn(ledger: Ledger, set: RangeSet): bigint {
  const taken = set.map(({ family, first, last }) => ledger.space.countTaken(family, first, last));
  const free = poolSize(set) - taken.reduce((sum, count) => sum + count, 0n);
  return free < 0n ? 0n : free;
}

function coolingIn(ledger: Ledger, set: RangeSet): bigint {
  let cooling = 0n;
  for (const { ip } of ledger.cooling()) {
    if ((ledger.reservations.at(ip) ?? ledger.offer(ip)) !== undefined) continue;
    if (set[0]?.family === ipFamily(ip) && rangeFor(set, ip) !== undefined) cooling++;
  }
  return cooling;
}
