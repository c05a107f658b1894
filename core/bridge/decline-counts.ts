// Counts each MAC's DECLINEs. A VM that declines again and again would empty the pool.

import type { Mac } from "#core/address/address.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import { DECLINE_LIMIT } from "#core/limits.ts";
import { HOUR, type Millis } from "#core/time.ts";

/** The MAC that declined longest ago is forgotten first. */
const MAC_LIMIT = 4_096;

export class DeclineCounts {
  readonly #times = new BoundedMap<Mac, readonly Millis[]>(MAC_LIMIT);

  /** Counts a DECLINE. Returns false if the MAC has used up its share of this hour. */
  take(mac: Mac, now: Millis): boolean {
    const recent = (this.#times.get(mac) ?? []).filter((at) => at > now - HOUR);
    if (recent.length >= DECLINE_LIMIT) return false;
    this.#times.set(mac, [...recent, now]);
    return true;
  }
}
