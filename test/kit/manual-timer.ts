// Time that passes when the test says so, for everything that waits.

import type { KeeperTimer, Timer } from "#broker/keeper.ts";

export interface ManualTimer extends Timer, KeeperTimer {
  /** Lets the time pass; whoever waited acts at its own moment. */
  pass(time: number): Promise<void>;
}

export function manualTimer(): ManualTimer {
  let now = 0;
  const waiting = new Set<{ readonly at: number; readonly end: () => void }>();
  /** Everything that needs no time happens. */
  const settled = () => new Promise((resolve) => setImmediate(resolve));
  return {
    now: () => now,
    after(time, action) {
      const one = {
        at: now + time,
        end() {
          waiting.delete(one);
          action();
        },
      };
      waiting.add(one);
      return () => void waiting.delete(one);
    },
    pause(time, signal) {
      const { promise, resolve } = Promise.withResolvers<void>();
      if (signal.aborted) return Promise.resolve();
      const one = { at: now + time, end: resolve };
      waiting.add(one);
      signal.addEventListener("abort", () => resolve(), { once: true });
      return promise.finally(() => waiting.delete(one));
    },
    async pass(time) {
      const until = now + time;
      for (;;) {
        await settled();
        const next = [...waiting].toSorted((one, other) => one.at - other.at)[0];
        if (next === undefined || next.at > until) break;
        now = next.at;
        next.end();
      }
      now = until;
    },
  };
}
