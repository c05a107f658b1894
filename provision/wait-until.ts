// Waits until what is looked at is as it should be, and says what it was when patience ends.

import type { Run } from "./cloud.ts";
import { failure } from "./errors.ts";
import { Backoff, type Patience, type Timing } from "./retry.ts";

export interface Wait<Observed, Result> {
  readonly timing: Timing;
  readonly run: Pick<Run, "progress" | "signal">;
  readonly patience: Patience;
  /** For a person: `interface cocoon-node-1 to be attached`. */
  readonly what: string;
  readonly look: () => Promise<Observed>;
  /** The result, or `undefined` to look again. `waited`: milliseconds of pauses so far. Throws what ends the wait. */
  readonly decide: (
    observed: Observed,
    waited: number,
  ) => Promise<Result | undefined> | Result | undefined;
  /** What was observed last, in a word. */
  readonly say: (observed: Observed) => string;
}

/** Pauses before the first look: the cloud needs a moment for everything. Throws `cloud-unavailable` when patience ends. */
export async function waitUntil<Observed, Result>(wait: Wait<Observed, Result>): Promise<Result> {
  const { timing, run, patience, what } = wait;
  const backoff = new Backoff(patience, timing, run.signal);
  let last = "";
  while (await backoff.pause()) {
    const observed = await wait.look();
    const result = await wait.decide(observed, backoff.waited);
    if (result !== undefined) return result;
    const said = wait.say(observed);
    if (said !== last) run.progress(`waiting for ${what}: ${said}`);
    last = said;
  }
  throw failure(
    "cloud-unavailable",
    `waited ${Math.round(patience.budget / 1_000)} s for ${what}; it is ${last || "unknown"}`,
    "the cloud is slow or stuck: run the command again to resume",
  );
}
