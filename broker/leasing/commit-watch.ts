// Task: while the ledger takes no change nobody is to be sent here, and it is tried until it takes one again.

import type { Logger } from "pino";
import { type Decision, unchanged } from "#core/decide/effects.ts";
import { inWords } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Task } from "#broker/task.ts";
import { type Leasing, sequenceChange } from "./writer.ts";

/** Commits that fail one after another before the node says so: a single one may have met a moment's want of room. */
const FAILURES = 3;
const ABOUT = "ledger";

export interface CommitWatchOptions {
  readonly leasing: Leasing;
  readonly health: Health;
  readonly log: Pick<Logger, "info">;
}
export interface CommitWatch extends Task {
  /** Told of every commit. */
  failed(error: Error): void;
  succeeded(): void;
}

export function createCommitWatch({ leasing, health, log }: CommitWatchOptions): CommitWatch {
  let failures = 0;
  let since = "";
  const keeper = createKeeper({
    name: "ledger changes",
    settle: SECOND,
    // The writer has told of it.
    trouble: () => undefined,
    async look() {
      // With nobody sent here, nobody else would find out.
      if (failures > 0) await leasing.submit("SWEEP", ({ sequence }) => rewriting(sequence));
    },
  });
  return {
    ...keeper,
    failed(error) {
      if (failures++ === 0) {
        // The wall clock: the ledger's own time may be another.
        since = new Date().toISOString();
        keeper.touch();
      }
      if (failures < FAILURES) return;
      health.unwritableSince = since;
      health.warn(ABOUT, `no address has been allocated since ${since}: ${inWords(error)}`);
    },
    succeeded() {
      failures = 0;
      if (health.unwritableSince === undefined) return;
      health.unwritableSince = undefined;
      health.clear(ABOUT);
      log.info("the ledger can be written again");
    },
  };
}

/** Writes a record that is there already. */
const rewriting = (sequence: number): Decision<undefined> => ({
  ...unchanged(undefined),
  changes: [sequenceChange(sequence)],
});
