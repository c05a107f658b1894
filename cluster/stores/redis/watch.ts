// Follows the change stream, whose revisions have no gaps: one that is missing was dropped before we read it.

import type { Observation, Revision } from "#cluster/store.ts";
import { toBrokerError, type BrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { pause } from "#io/wait.ts";
import type { History } from "./history.ts";
import type { Link } from "./link.ts";
import { type Answer, stepsOf } from "./reply.ts";

/** Revisions of one read; each has at most a mebibyte. */
const MAX_STEPS = 32;
/** The longest wait for a change; then whoever watches ends the sessions that are over. */
const IDLE = 3 * SECOND;
/** A change seldom comes alone: the next one is waited for as long before we look again where the store is. */
const CLOSE_BEHIND: Millis = 100;
/** What is refused is refused at once. */
const AFTER_FAILURE = 2 * SECOND;

export interface WatchedStore {
  /** One for this watch alone: a read that waits holds its connection up. */
  readonly link: Link;
  readonly stream: string;
  readonly history: History;
  /** Where the store is now. */
  readonly look: () => Promise<Answer>;
  readonly trouble: (error: BrokerError) => void;
}

export async function* watchChanges(
  { link, stream, history, look, trouble }: WatchedStore,
  prefix: string,
  from: Revision,
  signal: AbortSignal,
): AsyncGenerator<Observation> {
  const lostBefore = history.lost();
  let next = from;
  let isClose = false;
  while (!signal.aborted)
    try {
      const now = isClose ? undefined : await look();
      isClose = false;
      const revision = now?.seen.revision ?? next;
      const behind = revision > next;
      // One that is due still is for others to end: we may not, or others had their turn first.
      const idle = now === undefined ? CLOSE_BEHIND : Math.min(now.due || IDLE, IDLE);
      // A store that went back is reported at once.
      const wait = revision === next ? idle : 1;
      const command = [
        "XREAD",
        "COUNT",
        `${MAX_STEPS}`,
        "BLOCK",
        `${wait}`,
        "STREAMS",
        stream,
        `${next}-0`,
      ];
      const steps = stepsOf(await link.ask({ command, blocks: wait }));
      isClose = steps.length > 0;
      const gap = steps.some((step, index) => step.revision !== next + BigInt(index + 1));
      const forgotten = behind && steps.length === 0;
      if (gap || forgotten || revision < next || history.lost() !== lostBefore) {
        yield { restart: true };
        return;
      }
      next += BigInt(steps.length);
      const changes = steps.flatMap((step) =>
        step.changes.filter(({ key }) => key.startsWith(prefix)),
      );
      if (changes.length > 0) yield { changes, revision: next };
    } catch (thrown) {
      if (signal.aborted) return;
      if (history.lost() !== lostBefore) return yield { restart: true };
      trouble(toBrokerError(thrown));
      await pause(AFTER_FAILURE, signal);
    }
}
