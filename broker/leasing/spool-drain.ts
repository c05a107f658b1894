// Task: makes spooled releases durable and removes their files; once at start before anything is served, then as they come.

import { toBrokerError } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";
import { type Effects } from "./effect-handlers.ts";
import type { Task } from "#broker/task.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";

/** A look without any notification, in milliseconds, while something lies there. */
const PERIOD = 10_000;
/** How often a file that cannot be read is tried before it is set aside: once in each period. */
export const READ_ATTEMPTS = 6;
/** Releases that share a commit: their files are in memory meanwhile. */
export const SPOOL_GROUP = 64;
/** Between two looks for leftovers, in milliseconds. */
const TIDY_PERIOD = 3_600_000;

/** The folder of spooled calls; `broker/stores/spool.ts` implements it. */
export interface SpoolFolder {
  list(): Promise<readonly string[]>;
  /** Rejects with `invalid-request` when the file can be no release. */
  read(name: string): Promise<string | undefined>;
  remove(name: string): Promise<void>;
  setAside(name: string): Promise<void>;
  tidy(): Promise<void>;
  watch(changed: () => void): Disposable;
}

export interface SpoolerOptions {
  /** Between two looks, in milliseconds; {@link PERIOD} when absent. */
  readonly period?: number;
  readonly spool: SpoolFolder;
  readonly effects: Effects;
  /** Makes one release durable; answers false when the body is no release. Rejects when it should be tried again. */
  readonly release: (body: unknown) => Promise<boolean>;
  readonly depth: (files: number) => void;
  readonly trouble: ReportTrouble;
  /** Ends a drain that is under way: it then rejects with the signal's reason, and the other files wait. */
  readonly signal?: AbortSignal | undefined;
}

export interface Spooler extends Task {
  /** Works through what lies in the folder now, not through what comes meanwhile; answers how many releases were made. */
  drain(): Promise<number>;
}

export function createSpooler(options: SpoolerOptions): Spooler {
  const { spool, depth, trouble, period = PERIOD } = options;
  /** In how many periods each file that is still there could not be read, and when it was tried last. */
  let unread = new Map<string, { readonly periods: number; readonly at: number }>();
  let tidyDue = 0;

  let left = 0;

  async function drain(): Promise<number> {
    const names = await spool.list();
    depth((left = names.length));
    const listed = new Set(names);
    unread = new Map([...unread].filter(([name]) => listed.has(name)));
    let released = 0;
    for (let start = 0; start < names.length; start += SPOOL_GROUP) {
      options.signal?.throwIfAborted();
      released += await releaseAll(names.slice(start, start + SPOOL_GROUP));
    }
    if (names.length > 0) depth((left = (await spool.list()).length));
    if (performance.now() >= tidyDue) {
      tidyDue = performance.now() + TIDY_PERIOD;
      await spool.tidy();
    }
    return released;
  }

  /** Asked for in one turn, and in the order of the calls, so that they share a commit. */
  async function releaseAll(names: readonly string[]): Promise<number> {
    const texts = await Promise.all(names.map((name) => unlessItFails(name, () => read(name))));
    const made = names.map(async (name, index) => {
      const text = texts[index];
      return text === undefined
        ? undefined
        : unlessItFails(name, () => releaseFile(options, name, text));
    });
    return (await Promise.all(made)).filter((one) => one === true).length;
  }

  /** What became of one file must not hold up the others. */
  async function unlessItFails<Result>(
    name: string,
    work: () => Promise<Result>,
  ): Promise<Result | undefined> {
    try {
      return await work();
    } catch (thrown) {
      if (thrown instanceof SetAside) tidyDue = 0;
      trouble({ kind: "spooled-release", file: name }, toBrokerError(thrown));
      return undefined;
    }
  }

  /** A file that can be no release, or that could not be read again and again, is set aside: it must not hold up others. */
  async function read(name: string): Promise<string | undefined> {
    try {
      return await spool.read(name);
    } catch (thrown) {
      const hopeless = toBrokerError(thrown).code === "invalid-request";
      if (!hopeless && periodsUnread(name) < READ_ATTEMPTS) throw thrown;
      await spool.setAside(name);
      throw new SetAside(toBrokerError(thrown).message);
    }
  }

  /** Once in a period, so that a burst of looks does not use up the attempts. */
  function periodsUnread(name: string): number {
    const now = performance.now();
    const before = unread.get(name);
    if (before !== undefined && now - before.at < period) return before.periods;
    const periods = (before?.periods ?? 0) + 1;
    unread.set(name, { periods, at: now });
    return periods;
  }

  let watch: Disposable | undefined;
  const keeper: Keeper = createKeeper({
    name: "spooler",
    ...whileItLasts(trouble, "spool"),
    async look() {
      watch?.[Symbol.dispose]();
      try {
        // Each time: the folder may have been made anew.
        watch = spool.watch(() => keeper.touch());
      } finally {
        // Whatever lies there is released, also where the folder cannot be watched.
        await drain();
      }
      return left > 0 ? period : undefined;
    },
  });

  return {
    name: keeper.name,
    drain,
    async run(signal) {
      await keeper.run(signal);
      watch?.[Symbol.dispose]();
    },
  };
}

async function releaseFile(
  { spool, effects, release }: SpoolerOptions,
  name: string,
  text: string,
): Promise<boolean> {
  const body = parseJson(text);
  if (body === undefined || !(await release(body))) {
    await spool.setAside(name);
    throw new SetAside("not a release");
  }
  await effects.unspool(["DEL"], () => spool.remove(name));
  return true;
}

/** The file is out of the way; whatever it was to release is found by its evidence. */
class SetAside extends Error {
  constructor(why: string) {
    super(`${why}; moved to .rejected`);
  }
}
