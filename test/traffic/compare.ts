// Sends every path and compares the outcomes with the model.

import { setTimeout as delay } from "node:timers/promises";
import { awakeTime } from "#test/kit/wait-for.ts";
import type { Lab } from "./lab.ts";
import { type Expectation, type Outcome, expectationOf } from "./model.ts";
import { startProbe } from "./probes.ts";
import { DUAL_STACK_PATHS, PATHS, type Path } from "./table.ts";

/** Waits are counted in ticks, which last longer on a busy machine. */
const TICK_MS = 50;
/** A round ends after so many ticks without a new answer. The next round tries the missing paths again. */
const PATIENCE_TICKS = 20;
/** The paths that should be dropped get so many ticks after the last answer. */
const SILENCE_TICKS = 6;
/** Several of the broker's 15 s repair intervals. */
export const SETTLE_MS = Number(process.env["TRAFFIC_SETTLE_MS"] ?? 90_000);

export type Result = Expectation & { readonly path: Path; readonly found: Outcome };

export const passes = (outcome: Outcome | undefined): boolean =>
  outcome?.startsWith("from ") === true;
export const differs = ({ outcome, found }: Result): boolean =>
  outcome !== undefined && outcome !== found;
const isWrong = (result: Result): boolean => differs(result) && result.unless === undefined;
const isLeak = (result: Result): boolean => isWrong(result) && result.outcome === "dropped";

async function send(lab: Lab, paths: readonly Path[]): Promise<Result[]> {
  const probes = paths.map((path) => ({
    path,
    expected: expectationOf(path, lab.situation),
    probe: startProbe(path, lab.station(path.from), lab.station(path.to), lab.situation.prefix),
  }));
  const awaited = probes.filter(({ expected }) => passes(expected.outcome));
  let missing = awaited.length;
  for (let quiet = 0; quiet < (missing > 0 ? PATIENCE_TICKS : SILENCE_TICKS); quiet += 1) {
    await delay(TICK_MS);
    const now = awaited.filter(({ probe }) => !probe.isAnswered()).length;
    if (now < missing) quiet = 0;
    missing = now;
  }
  return probes.map(({ path, expected, probe }) => ({ ...expected, path, found: probe.end() }));
}

/**
 * Repeats wrong paths until all match, and throws at the limit. A packet that should have been dropped fails at once,
 * unless the broker is `repairing`.
 */
export async function compare(lab: Lab, step: string, repairing = false): Promise<Result[]> {
  const waited = awakeTime();
  const results = new Map<Path, Result>();
  const round = async (paths: readonly Path[]): Promise<Result[]> => {
    for (const result of await send(lab, paths)) results.set(result.path, result);
    return [...results.values()].filter(isWrong);
  };
  const fail = (wrong: readonly Result[]): never => {
    throw new Error(`${step}, ${wrong.length} paths differ from the model:\n${describe(wrong)}`);
  };
  const settle = async (paths: readonly Path[], mayLeak: boolean): Promise<number> => {
    let rounds = 1;
    for (let wrong = await round(paths); wrong.length > 0; rounds += 1) {
      if (waited() > SETTLE_MS || (!mayLeak && wrong.some(isLeak))) fail(wrong);
      wrong = await round(wrong.map(({ path }) => path));
    }
    return rounds;
  };
  const all = lab.situation.ipv6 ? DUAL_STACK_PATHS : PATHS;
  const rounds = await settle(all, repairing);
  // A repair may have broken a path that matched before it.
  if (repairing && rounds > 1) await settle(all, false);
  // A path that the host may prevent gets a second try before it needs an explanation.
  const prevented = [...results.values()].filter((one) => differs(one) && passes(one.outcome));
  if (prevented.length > 0) await round(prevented.map(({ path }) => path));
  return [...results.values()];
}

/** One line for each sender, way and difference. */
export function describe(results: readonly Result[]): string {
  const groups = Map.groupBy(
    results,
    ({ path, outcome, found }) =>
      `IPv${path.family}, ${path.from.name}, ${path.way}: expected ${outcome}, found ${found}`,
  );
  return [...groups]
    .map(([what, some]) => {
      const ends = [...Map.groupBy(some, ({ path }) => path.to.name)].map(
        ([to, paths]) => `${to} (${paths.map(({ path }) => path.protocol).join(", ")})`,
      );
      return `  ${what}; to ${ends.join(", ")}`;
    })
    .join("\n");
}
