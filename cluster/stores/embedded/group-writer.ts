// The one writer of the store: decide, persist, then show and answer. What comes while the disk works goes with the next write.

import type { Clock } from "#core/ports.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { HOUR, type Millis } from "#core/time.ts";
import type { Writer } from "#journal/writer.ts";
import { Draft } from "./draft.ts";
import { linesOf } from "./lines.ts";
import type { State } from "./state.ts";
import { writeFault } from "./store-fault.ts";

/** Decisions that go to the disk together, and those that may wait for it. */
const MAX_GROUP = 256;
const MAX_WAITING = 10_000;
/** Before a session's end is looked for, and looked for again while the disk refuses. */
const SHORTEST_LOOK: Millis = 500;
/** A timer of Node's that is to take more than 24 days takes none. */
const LONGEST_LOOK = HOUR;

const TOO_MANY = new BrokerError(
  "store-unavailable",
  `${MAX_WAITING} other writes wait for the store's disk`,
  { hint: "repeat it in a moment" },
);

/** Throws where it refuses, and has changed nothing then. */
type Decide<Answer> = (draft: Draft) => Answer;
interface Waiting {
  /** What to do once the draft is on disk. */
  readonly decide: Decide<() => void>;
  readonly reject: (error: unknown) => void;
}

export interface GroupWriterOptions {
  readonly state: State;
  readonly journal: Writer;
  /** How errors call the store. */
  readonly path: string;
  readonly clock: Pick<Clock, "boottime">;
  readonly trouble: (error: BrokerError) => void;
}

export class GroupWriter {
  readonly #options: GroupWriterOptions;
  #waiting: Waiting[] = [];
  #writing: Promise<void> | undefined;
  #look: NodeJS.Timeout | undefined;
  #isClosing = false;

  constructor(options: GroupWriterOptions) {
    this.#options = options;
    this.#awaitEnds();
  }

  /** Resolves when what was decided is on disk, and seen by everybody. */
  decide<Answer>(decide: Decide<Answer>): Promise<Answer> {
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    if (this.#waiting.length >= MAX_WAITING) reject(TOO_MANY);
    else
      this.#waiting.push({
        decide(draft) {
          const answer = decide(draft);
          return () => resolve(answer);
        },
        reject,
      });
    this.#writing ??= this.#writeAll();
    return promise;
  }

  /** Nobody keeps the session alive any more. Answers when it ends. */
  leave(session: string): Millis {
    const { state, clock } = this.#options;
    const until = state.leave(session, clock.boottime());
    this.#awaitEnds();
    return until;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    clearTimeout(this.#look);
    await this.#writing;
    await this.#options.journal.close();
  }

  async #writeAll(): Promise<void> {
    while (this.#waiting.length > 0) await this.#write(this.#waiting.splice(0, MAX_GROUP));
    // At once: whoever was answered just now may ask again before anybody else runs.
    this.#writing = undefined;
  }

  async #write(group: readonly Waiting[]): Promise<void> {
    const { state, journal, clock, path } = this.#options;
    const draft = new Draft(state, clock.boottime());
    const answers = group.map(({ decide, reject }) => {
      try {
        return decide(draft);
      } catch (error) {
        return () => reject(error);
      }
    });
    try {
      const lines = linesOf(draft);
      if (lines.length > 0) await journal.commit(lines);
    } catch (error) {
      const fault = writeFault(error, path, journal.isInDoubt);
      for (const { reject } of group) reject(fault);
      return;
    }
    state.apply(draft, clock.boottime());
    for (const answer of answers) answer();
  }

  /** Sessions that nobody keeps alive end with the next write, and here when there is none. */
  #awaitEnds(): void {
    const { state, clock, trouble } = this.#options;
    const end = state.nextEnd();
    clearTimeout(this.#look);
    if (end === undefined || this.#isClosing) return;
    const look = () => {
      this.decide(() => undefined)
        .catch((error: unknown) => trouble(toBrokerError(error)))
        .finally(() => this.#awaitEnds());
    };
    const wait = Math.min(LONGEST_LOOK, Math.max(SHORTEST_LOOK, end - clock.boottime()));
    this.#look = setTimeout(look, wait).unref();
  }
}
