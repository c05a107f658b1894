// Finds the items that another program undoes again and again. They are reported, and repaired as promptly as any other.

import { MINUTE, type Millis } from "#core/time.ts";
import { BoundedMap } from "#core/bounded-map.ts";

/** This many repairs in a row show that another program changes the item. */
const REPAIRS = 3;
/** A longer pause between two repairs starts the count again. */
const LONGEST_PAUSE = 10 * MINUTE;
/** A report lasts for twice the last pause, and at least this long. */
const SHORTEST_REPORT = MINUTE;
/** The oldest items are forgotten first. */
const ITEM_LIMIT = 1_024;

export interface Contests {
  /** Counts a repair. Returns true when the item becomes contested. */
  repaired(item: string): boolean;
  /** The items that are contested now. */
  current(): readonly string[];
}

interface Series {
  readonly repairs: number;
  readonly last: Millis;
  readonly reportedUntil: Millis;
}

/** Repairs within `burst` of a counted one belong to the same change. */
export function createContests(now: () => Millis, burst: Millis = 0): Contests {
  const items = new BoundedMap<string, Series>(ITEM_LIMIT);
  const isContested = (item: string): boolean => now() < (items.get(item)?.reportedUntil ?? 0);
  return {
    current: () => [...items.keys()].filter(isContested),
    repaired(item) {
      const [before, wasContested] = [items.get(item), isContested(item)];
      const pause = now() - (before?.last ?? -Infinity);
      if (pause < burst) return false;
      const repairs = pause > LONGEST_PAUSE ? 1 : (before?.repairs ?? 0) + 1;
      const reportedUntil = repairs < REPAIRS ? 0 : now() + Math.max(SHORTEST_REPORT, 2 * pause);
      items.set(item, { repairs, last: now(), reportedUntil });
      return !wasContested && isContested(item);
    },
  };
}
