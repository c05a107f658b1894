// The one loop: a task that looks at a thing and puts it right, when something changed and every period in any case.

import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { type Millis, HOUR, SECOND, backoff } from "#core/time.ts";
import type { Task } from "./task.ts";

/** From a first failure to the next look. Touches bring the look after a failure no sooner than this. */
const FIRST_RETRY = 2 * SECOND;
/** The time doubles with each further failure, up to this: drift is repaired within 15 s all the same. */
const LONGEST_RETRY = 10 * SECOND;
/** With `longestRest`, looks take at most one part in this many of the time. */
const SHARE = 30;

export interface KeeperOptions {
  readonly name: string;
  /** Looks at the thing and puts it right. Answers when the next look is due, if that is not after a period. */
  readonly look: (signal: AbortSignal) => Promise<Millis | void>;
  /** Told of a look that failed; the same trouble once, until a look succeeds. Without it a failure ends the task. */
  readonly trouble?: (error: BrokerError) => void;
  /** Told of the first look that succeeds after a trouble. */
  readonly recovered?: (() => void) | undefined;
  /** From the start to the first look; none when absent. */
  readonly first?: Millis;
  /** Between two looks when nobody touches the keeper; an hour when absent. */
  readonly period?: Millis;
  /** From a touch to its look: touches within this time share one. */
  readonly settle?: Millis;
  /** Looks that take long are followed by a rest, of this time at most. */
  readonly longestRest?: Millis;
  /** For a keeper that saves state. At a stop, it looks once more if a touch is pending or the last look failed. */
  readonly flushesAtStop?: boolean;
}

export interface Keeper extends Task {
  /** Something changed: look soon. */
  touch(): void;
  /** A look before the task runs, for whoever must not go on without a try. What fails is told, and tried again by the task. */
  begin(signal: AbortSignal): Promise<void>;
}

/** The time that a task goes by. */
export interface Timer {
  /** Never steps back. */
  now(): Millis;
  /** Ends after that time or when the signal aborts; never rejects. */
  pause(time: Millis, signal: AbortSignal): Promise<void>;
}

/** A keeper is woken several times for each VM, and a callback costs a fraction of an AbortSignal. */
export interface KeeperTimer extends Pick<Timer, "now"> {
  /** Calls back after that time. Returns a function that cancels the call. */
  after(time: Millis, action: () => void): () => void;
}
const processTimer: KeeperTimer = {
  now: () => performance.now(),
  after(time, action) {
    const timeout = setTimeout(action, time);
    return () => clearTimeout(timeout);
  },
};

/**
 * A touch while the keeper looks or rests has a look of its own afterwards. It brings one soon after failures as well:
 * what was in the way, such as somebody else's bridge, may just have gone.
 */
export function createKeeper(options: KeeperOptions, timer = processTimer): Keeper {
  const { name, look, trouble, recovered } = options;
  const { first = 0, period = HOUR, settle = 0, longestRest = 0 } = options;
  let isTouched = false;
  /** The running task's present wait. */
  let waiting: { readonly endsAtTouch: boolean; readonly end: () => void } | undefined;
  let due = first;
  let failures = 0;
  let told = "";

  /** Sets when the next look is due, and answers how long a touch has to wait. */
  async function attempt(signal: AbortSignal): Promise<Millis> {
    const begun = timer.now();
    let leastRest = 0;
    try {
      due = (await look(signal)) ?? period;
      if (failures > 0) recovered?.();
      failures = 0;
      told = "";
    } catch (thrown) {
      // The look was ended on purpose.
      if (signal.aborted && thrown === signal.reason) return 0;
      if (trouble === undefined) throw thrown;
      const error = toBrokerError(thrown);
      if (error.message !== told) trouble(error);
      told = error.message;
      due = backoff(FIRST_RETRY, LONGEST_RETRY, failures++);
      leastRest = FIRST_RETRY;
    }
    return Math.max(leastRest, Math.min(longestRest, (timer.now() - begun) * SHARE));
  }

  const wait = (time: Millis, endsAtTouch: boolean): Promise<void> =>
    new Promise((resolve) => {
      const end = (): void => {
        cancel();
        waiting = undefined;
        resolve();
      };
      const cancel = timer.after(time, end);
      waiting = { endsAtTouch, end };
    });

  return {
    name,
    touch() {
      isTouched = true;
      if (waiting?.endsAtTouch === true) waiting.end();
    },
    begin: async (signal) => void (await attempt(signal)),
    async run(signal) {
      signal.addEventListener("abort", () => waiting?.end(), { once: true });
      while (!signal.aborted) {
        if (!isTouched) await wait(due, true);
        if (isTouched && !signal.aborted) await wait(settle, false);
        if (signal.aborted) break;
        isTouched = false;
        const rest = await attempt(signal);
        if (rest > 0 && !signal.aborted) await wait(rest, false);
        due = Math.max(0, due - rest);
      }
      if (options.flushesAtStop === true && (isTouched || failures > 0)) await attempt(signal);
    },
  };
}
