// The lease by which etcd remembers transactions for a while, and forgets them by itself.

import type { Clock } from "#core/ports.ts";
import { type Millis, MINUTE, SECOND } from "#core/time.ts";
import type { Marks } from "./transaction.ts";

/** Each lease takes marks for half of this time, so every mark stays for ten minutes at least. */
const LEASE: Millis = 20 * MINUTE;

/** For a user other than root, etcd checks the rights to every key of a lease at each put. */
const MAX_MARKS = 256;

export interface MarkKeeper {
  current(): Promise<Marks>;
  /** etcd has acknowledged this mark, which the lease holds. */
  acknowledged(mark: string, lease: string): void;
  /** The last acknowledged mark, as long as etcd must still have it. */
  latest(): string | undefined;
  /** etcd does not know the lease. */
  forget(lease: string): void;
}

export function keepMarks(
  grant: (seconds: number) => Promise<string>,
  clock: Pick<Clock, "boottime">,
): MarkKeeper {
  let granting: Promise<string> | undefined;
  let until: Millis = 0;
  let count = 0;
  let latest: { readonly mark: string; readonly lease: string } | undefined;

  return {
    async current() {
      if (granting === undefined || clock.boottime() >= until || count >= MAX_MARKS) {
        [count, latest] = [0, undefined];
        until = clock.boottime() + LEASE / 2;
        granting = grant(LEASE / SECOND);
      }
      count++;
      const asked = granting;
      try {
        const lease = await asked;
        return { lease, acknowledged: latest?.lease === lease ? latest.mark : undefined };
      } catch (thrown) {
        if (granting === asked) granting = undefined;
        throw thrown;
      }
    },
    acknowledged(mark, lease) {
      latest = { mark, lease };
    },
    latest: () => (clock.boottime() < until ? latest?.mark : undefined),
    forget(lease) {
      if (latest?.lease === lease) latest = undefined;
      granting = undefined;
    },
  };
}
