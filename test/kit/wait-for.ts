// Waits for a condition of the real world, which tells nobody when it becomes true.
import { setTimeout as delay } from "node:timers/promises";

const POLL_MS = 25;
/** Many conditions start a program. A long wait asks less often, and leaves the processors to other tests. */
const MAX_POLL_MS = 250;
const POLL_SHARE = 0.1;
/** The usual longest wait, in milliseconds; far above what a loaded machine of two cores needs. */
export const WAIT_LIMIT_MS = 180_000;

/** No pause of this process counts for more: a machine on which all stands still for a while ends no wait. */
const LONGEST_PAUSE_MS = 5_000;

/** Milliseconds that have passed since, as far as this process ran. */
export function awakeTime(): () => number {
  let last = performance.now();
  let sum = 0;
  return () => {
    const now = performance.now();
    sum += Math.min(now - last, LONGEST_PAUSE_MS);
    last = now;
    return sum;
  };
}

export type Wait = {
  /** Milliseconds; WAIT_LIMIT_MS when absent. */
  limit?: number;
  /** What is waited for, for the message when it does not come. */
  what: string;
};

/** Gives the condition's first value that is neither false nor undefined; throws after the limit. */
export async function waitFor<T>(
  condition: () => T | Promise<T>,
  wait: Wait,
): Promise<Exclude<T, false | undefined>> {
  const limit = wait.limit ?? WAIT_LIMIT_MS;
  const waited = awakeTime();
  for (;;) {
    const value = await condition();
    if (value !== false && value !== undefined) {
      return value as Exclude<T, false | undefined>;
    }
    if (waited() >= limit) {
      throw new Error(`waited ${limit} ms in vain for ${wait.what}`);
    }
    await delay(Math.min(MAX_POLL_MS, Math.max(POLL_MS, waited() * POLL_SHARE)));
  }
}
