// Which address comes next: the holder's own first, then round robin, and a cooling one only when nothing else is free.

import { type Ip, familyBits } from "#core/address/address.ts";
import { formatPrefix, prefixAddress } from "#core/address/prefix.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { NODE_POOL, nextFree, placeOfFamily } from "#core/space/pool.ts";
import type { Pool, RangeSet } from "#core/address/range.ts";
import { coolingIn, isOpen, reusableIn } from "./capacity.ts";

export interface Choice {
  readonly ip: Ip;
  /** The address was still cooling after another holder: nothing else was free. */
  readonly shortened: boolean;
}

/** The name of a range set's cursor, for example `node 0`. */
export const cursorName = (pool: Pool, set: number): string => `${pool.name} ${set}`;

/**
 * One address of a range set of the pool. `own` are addresses that the asker holds or held last: they come back to it without
 * waiting. Undefined when every address is taken.
 */
export function chooseAddress(
  ledger: Ledger,
  pool: Pool,
  set: number,
  own: readonly Lease[],
): Choice | undefined {
  const ranges: RangeSet = pool.sets[set] ?? [];
  for (const lease of own) {
    if (isOpen(ledger, ranges, lease.ip) && !ledger.holders.rivalOf(lease.ip, undefined)) {
      return { ip: lease.ip, shortened: false };
    }
  }
  const single = familyBits(ranges[0]?.family ?? 4);
  const cursor = ledger.cursor(cursorName(pool, set));
  for (const block of pool.name === NODE_POOL ? blocksOf(ranges) : [ranges]) {
    const next = nextFree(block, single, cursor, ledger.space);
    const ip = next && prefixAddress(next);
    if (ip !== undefined && !ledger.isWithheld(ip)) return { ip, shortened: false };
  }
  const oldest = oldestCooling(ledger, ranges);
  return oldest === undefined ? undefined : { ip: oldest.ip, shortened: true };
}

/** The IPv4 addresses that are allocated next, at most `limit`: free ones, cooling ones, then those of gone VMs. */
export function nextAddresses(ledger: Ledger, pool: Pool, limit: number): readonly Ip[] {
  const set = placeOfFamily(pool, 4);
  const ranges: RangeSet = pool.sets[set] ?? [];
  const next = new Set<Ip>();
  for (const block of blocksOf(ranges)) {
    let after = ledger.cursor(cursorName(pool, set));
    while (next.size < limit) {
      const free = nextFree(block, familyBits(4), after, ledger.space);
      after = free && prefixAddress(free);
      if (after === undefined || next.has(after)) break;
      next.add(after);
    }
  }
  for (const leases of [coolingIn(ledger, ranges), reusableIn(ledger, ranges)])
    for (const { ip } of leases.take(limit - next.size)) next.add(ip);
  return [...next];
}

/** A node uses up one block after the other, so that the last ones can be given back as a whole. */
function blocksOf(ranges: RangeSet): readonly RangeSet[] {
  let blocks = blocksOfSet.get(ranges);
  if (blocks === undefined) {
    blocks = [
      ...Map.groupBy(ranges, ({ subnet, part }) => `${formatPrefix(subnet)} ${part}`).values(),
    ];
    blocksOfSet.set(ranges, blocks);
  }
  return blocks;
}

/** Sets never change, and every ADD asks. */
const blocksOfSet = new WeakMap<RangeSet, readonly RangeSet[]>();

/** The address that has cooled longest; those kept for a sticky name only when there is no other. */
function oldestCooling(ledger: Ledger, ranges: RangeSet): Lease | undefined {
  let sticky: Lease | undefined;
  for (const lease of coolingIn(ledger, ranges)) {
    if (lease.sticky === undefined) return lease;
    sticky ??= lease;
  }
  return sticky;
}
