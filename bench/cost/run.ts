// `node bench/cost/run.ts [--base REVISION] [--instructions] [--rows N] [--check | --record] [PHASE...]` counts the broker's work.
// It ends after the last PHASE, and lists the largest functions of each, or with --base those that changed most. REVISION may be a built checkout's folder.
// --check fails if a count exceeds recorded.json, and --record rewrites that file and the table in docs/performance.md.

import { parseArgs } from "node:util";
import { buildRevision } from "#bench/checkout.ts";
import { DIST } from "#test/kit/broker-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type Costs, countCalls, countInstructions } from "./count.ts";
import { judge, readRecorded, record } from "./limits.ts";
import { costTable, largestParts } from "./report.ts";
import { PHASES } from "./scenario.ts";

/** A check fails only if so many runs exceed a limit. */
const RUNS = 3;

const { values, positionals } = parseArgs({
  options: {
    base: { type: "string", default: "" },
    instructions: { type: "boolean", default: false },
    rows: { type: "string", default: "12" },
    check: { type: "boolean", default: false },
    record: { type: "boolean", default: false },
  },
  allowPositionals: true,
});
const unknown = positionals.find((name) => !Object.hasOwn(PHASES, name));
if (unknown !== undefined)
  throw new Error(`no phase is called ${unknown}: there are ${Object.keys(PHASES).join(" ")}`);
if (values.instructions && (values.check || values.record))
  throw new Error("only calls are recorded and checked: leave out --instructions");
if (positionals.length > 0 && (values.check || values.record))
  throw new Error("all phases are recorded and checked together: name none");

const phases = positionals.length > 0 ? positionals : Object.keys(PHASES);
const count = (dist: string): Promise<Costs> =>
  (values.instructions ? countInstructions : countCalls)(dist, phases);
const costs = await count(DIST);
const base = values.base === "" ? undefined : await countRevision(values.base);
process.stdout.write(costTable(costs, base));
for (const [phase, cost] of costs)
  if (positionals.length === 0 ? base?.has(phase) : positionals.includes(phase))
    process.stdout.write(largestParts(phase, cost, Number(values.rows), base?.get(phase)));
if (values.record) record([costs, await count(DIST)]);
if (values.check) await check([costs]);

async function countRevision(revision: string): Promise<Costs> {
  await using folder = await temporaryFolder();
  return await count(await buildRevision(revision, folder.path));
}

/** Prints in the form that .ci/run adds up. */
async function check(runs: Costs[]): Promise<void> {
  const recorded = readRecorded();
  const failures = () => judge(runs, recorded).filter(({ passed }) => !passed);
  while (failures().length > 0 && runs.length < RUNS) runs.push(await count(DIST));
  const failed = failures();
  for (const { text } of failed) console.log(`failed: ${text}`);
  if (failed.length > 0) {
    console.log("`make cost BASE=<revision>` shows the functions that gained.");
    console.log("If users gain from it, run `make cost-record` and say why in the commit.");
    process.exitCode = 1;
  }
  console.log(`${judge(runs, recorded).length - failed.length} passed, ${failed.length} failed`);
}
