// Task: notices that somebody set the clock, as NTP does on a machine that started in 1970, and has leases.json tell the ends of
// the leases by the clock of now: a Go daemon would take them for ended.

import type { Logger } from "pino";
import { SECOND } from "#core/time.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import type { Mirroring } from "./mirror-keeper.ts";
import type { SteadyClock } from "./steady-clock.ts";

/** Between two looks at the clock. */
const LOOK_PERIOD = 10 * SECOND;

export function createClockWatch(options: {
  readonly clock: SteadyClock;
  readonly mirroring: Pick<Mirroring, "touch">;
  readonly log: Pick<Logger, "warn">;
}): Task {
  const { clock, mirroring, log } = options;
  let known = clock.ahead();
  return createKeeper({
    name: "clock watch",
    period: LOOK_PERIOD,
    async look() {
      const ahead = clock.ahead();
      if (ahead === known) return;
      const seconds = Math.round((ahead - known) / SECOND);
      known = ahead;
      log.warn({ seconds }, "the clock was set: each lease keeps its remaining time");
      mirroring.touch(["SWEEP"]);
    },
  });
}
