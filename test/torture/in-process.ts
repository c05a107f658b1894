// The torture run in one process, by hand and for the tests: episodes until enough operations are done, or one fails.
// node test/torture/in-process.ts [--operations n] [--minutes n] [--seed n] [--first episode] [--report file] [--replay file]

import { testSeed } from "#test/kit/seed.ts";
import { readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { reportPath, tellReport, writeReport } from "#test/kit/run-report.ts";
import { type Failure, noCounts, runEpisode } from "./episode.ts";
import { type Plan, makePlan } from "./generate.ts";
import { episodeSeed } from "./random.ts";
import { type Counts } from "./session.ts";
import { shrink } from "./shrink.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

/** Operations of one episode: long enough for pools to fill, short enough to be shortened. */
const EPISODE = 600;
/** How old the report of a run under way may be, in milliseconds: a run that is cut off leaves what it had done. */
const REPORT_EVERY = 30_000;
const STOPPING = ["SIGTERM", "SIGINT"] as const;

const { values } = parseArgs({
  options: {
    operations: { type: "string", default: "20000" },
    seed: { type: "string", default: "" },
    first: { type: "string", default: "0" },
    minutes: { type: "string", default: "Infinity" },
    report: { type: "string", default: reportPath("torture-in-process") },
    replay: { type: "string", default: process.env["TORTURE_REPLAY"] ?? "" },
    failure: { type: "string", default: "torture-failure.json" },
    whole: { type: "boolean", default: false },
  },
});

if (values.replay === "") await torture();
else await replay(values.replay);

async function torture(): Promise<void> {
  const seed = values.seed === "" ? testSeed() : Number(values.seed);
  const run = beginRun(seed);
  const { counts, points } = run;
  const end = run.begun + Number(values.minutes) * 60_000;
  let stopped: string | undefined;
  for (const signal of STOPPING) process.on(signal, () => (stopped = signal));
  let reported = run.begun;
  while (counts.operations < Number(values.operations)) {
    if (stopped !== undefined || performance.now() >= end) break;
    const episode = Number(values.first) + run.episodes;
    const plan = makePlan(episodeSeed(seed, episode), EPISODE);
    const { failure, points: met } = await runEpisode(plan, counts);
    run.episodes += 1;
    for (const [name, times] of met) points.set(name, (points.get(name) ?? 0) + times);
    if (failure !== undefined) {
      process.stdout.write(
        `seed ${seed}, episode ${episode}, operation ${failure.at}\nafter ${counts.operations} operations: ${failure.message}\n`,
      );
      const [first = ""] = failure.message.split("\n");
      writeReport(values.report, {
        ...reportOf(run, "a contradiction"),
        found: `episode ${episode}, operation ${failure.at}: ${first}`,
      });
      await keep(plan, failure);
      process.exitCode = 1;
      return;
    }
    if (performance.now() - reported < REPORT_EVERY) continue;
    reported = performance.now();
    writeReport(values.report, reportOf(run, "under way"));
  }
  const all = counts.operations >= Number(values.operations);
  const ended = all ? "all operations done" : (stopped ?? "time was up");
  tellReport(values.report, reportOf(run, ended));
}

interface Run {
  readonly seed: number;
  readonly begun: number;
  readonly counts: Counts;
  readonly points: Map<string, number>;
  episodes: number;
}

function beginRun(seed: number): Run {
  return {
    seed,
    begun: performance.now(),
    counts: noCounts(),
    points: new Map(),
    episodes: 0,
  };
}

function reportOf({ seed, begun, counts, points, episodes }: Run, ended: string) {
  return {
    mode: "in process",
    seed,
    ended,
    operations: counts.operations,
    episodes,
    full: counts.full,
    killed: counts.killed,
    restarts: counts.restarts,
    powerCuts: counts.powerCuts,
    seconds: Math.round((performance.now() - begun) / 1_000),
    byOperation: sorted(counts.byOperation),
    byKillPoint: sorted(points),
  };
}

/** Writes the shortest sequence found that still fails. */
async function keep(plan: Plan, failure: Failure): Promise<void> {
  if (values.whole) return;
  const short = await shrink(plan, failure, (shorter) => runEpisode(shorter, noCounts()));
  writeFileSync(values.failure, `${JSON.stringify(short.plan, undefined, 1)}\n`);
  process.stdout.write(
    `${short.plan.operations.length} operations are enough: TORTURE_REPLAY=${values.failure}\n${short.failure.message}\n`,
  );
  for (const operation of short.plan.operations)
    process.stdout.write(`  ${JSON.stringify(operation)}\n`);
}

async function replay(path: string): Promise<void> {
  const plan = JSON.parse(readFileSync(path, "utf8")) as Plan;
  const { failure } = await runEpisode(plan, noCounts());
  process.stdout.write(
    failure === undefined ? "no contradiction\n" : `operation ${failure.at}: ${failure.message}\n`,
  );
  process.exitCode = failure === undefined ? 0 : 1;
}

function sorted(map: ReadonlyMap<string, number>): Record<string, number> {
  return Object.fromEntries([...map].toSorted(([one], [other]) => (one < other ? -1 : 1)));
}
