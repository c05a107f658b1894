// Task: one process of the cluster, whichever is leader, brings dead nodes' addresses back. Any number of them may run.

import { randomUUID } from "node:crypto";
import { type BrokerError, toBrokerError } from "#core/errors.ts";
import type { ReclaimEvent } from "#core/events.ts";
import type { Clock } from "#core/ports.ts";
import { SECOND } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { closeOnStop } from "#cluster/close-on-stop.ts";
import { readRules } from "#cluster/cluster-settings.ts";
import type { Condition, Session } from "#cluster/store.ts";
import { pause } from "#io/wait.ts";
import type { CloudHands } from "./cloud-hands.ts";
import { lead } from "./lead.ts";

export interface ReclaimerOptions {
  readonly open: () => Promise<CentralStore>;
  /** Who leads, for people. */
  readonly name: string;
  readonly hands: CloudHands;
  readonly clock: Pick<Clock, "boottime">;
  readonly tell: (event: ReclaimEvent) => void;
  /** Why nothing can be done now; it tries again by itself. */
  readonly trouble: (error: BrokerError) => void;
}

export interface Reclaimer {
  readonly name: "reclaimer";
  run(signal: AbortSignal): Promise<void>;
}

/** Looks within a session's length. */
const LOOKS = 3;

export const createReclaimer = (options: ReclaimerOptions): Reclaimer => ({
  name: "reclaimer",
  async run(signal) {
    let told = "";
    while (!signal.aborted) {
      try {
        const central = await options.open();
        await using store = central.store;
        using _limit = closeOnStop(store, signal);
        const { session: seconds } = (await readRules(central)).thresholds;
        const session = await store.session(seconds);
        const stop = AbortSignal.any([signal, session.ended]);
        const period = (seconds * SECOND) / LOOKS;
        try {
          const token = await becomeLeader(central, session, options.name, period, stop);
          told = "";
          // Whatever goes wrong with the store ends this: the next leader, be it this one, has seen nothing yet and waits anew.
          if (token !== undefined) await lead({ ...options, central, token, period }, stop);
        } finally {
          await session.close();
        }
      } catch (thrown) {
        const error = toBrokerError(thrown);
        if (error.message !== told && !signal.aborted) options.trouble(error);
        told = error.message;
      }
      await pause(SECOND, signal);
    }
  },
});

/** The token that every write of this leader names; undefined when it was stopped before there was a place. */
async function becomeLeader(
  { store, keys }: CentralStore,
  session: Session,
  name: string,
  period: number,
  signal: AbortSignal,
): Promise<Condition | undefined> {
  const value = JSON.stringify({ name, since: new Date().toISOString() });
  while (!signal.aborted) {
    // A refused transaction is a write too, so a reclaimer that waits only reads.
    const [leader] = await store.get([keys.leader]);
    if (leader === undefined) {
      const outcome = await store.transaction({
        id: randomUUID(),
        conditions: [{ key: keys.leader, is: "absent" }],
        changes: [{ key: keys.leader, value, session }],
      });
      if (outcome.made) return { key: keys.leader, is: outcome.revision };
    }
    await pause(period, signal);
  }
  return undefined;
}
