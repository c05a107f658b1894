// The simulation as a process. run.ts bundles it and lists its options.

import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import type { Failure } from "#test/torture/episode.ts";
import { episodeSeed } from "#test/torture/random.ts";
import { shrink } from "#test/torture/shrink.ts";
import { runEpisode } from "./episode.ts";
import { type Plan, isFault, planOf } from "./operations.ts";
import { installTime } from "./time.ts";

const OPERATIONS = 120;

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    faults: { type: "string", default: "1000" },
    part: { type: "string", default: "0" },
    parts: { type: "string", default: "1" },
    only: { type: "string" },
    plan: { type: "string" },
    failure: { type: "string" },
    shrink: { type: "string", default: "200" },
  },
});
const print = (line: string) => process.stdout.write(`${line}\n`);
const only = values.only === undefined ? undefined : new RegExp(values.only);
const counts = new Map<string, number>();
const digest = createHash("sha256");
const faults = () =>
  [...counts].reduce((sum, [kind, count]) => sum + (isFault(kind) ? count : 0), 0);

const ruleOf = ({ message }: Failure) => message.replaceAll(/\d+/g, "");

/** Returns whether the plan passed. */
async function play(plan: Plan): Promise<boolean> {
  const { world, played, failure } = await runEpisode(plan);
  for (const [kind, count] of world.counts) counts.set(kind, (counts.get(kind) ?? 0) + count);
  digest.update(world.trace.join("\n"));
  if (failure === undefined) return true;
  /** A shorter plan must break the same rule. */
  async function retry(shorter: Plan) {
    const { failure: found } = await runEpisode(shorter);
    return found && ruleOf(found) === ruleOf(failure!) ? { failure: found } : {};
  }
  const shortest = await shrink(
    { ...plan, operations: played },
    failure,
    retry,
    Number(values.shrink),
  );
  print(`failed after ${faults()} faults: ${shortest.failure.message}`);
  const { trace } = (await runEpisode(shortest.plan)).world;
  for (const line of trace) if (line.includes(" --- ")) print(`  ${line}`);
  if (values.failure !== undefined) {
    writeFileSync(`${values.failure}.json`, JSON.stringify(shortest.plan));
    writeFileSync(`${values.failure}.log`, trace.join("\n"));
    print(`the trace is in ${values.failure}.log; repeat it with --plan ${values.failure}.json`);
  }
  return false;
}

installTime();
const parts = Number(values.parts);
const share = Number(values.faults) / parts;
let hasPassed = true;
if (values.plan !== undefined)
  hasPassed = await play(JSON.parse(readFileSync(values.plan, "utf8")));
else
  for (let episode = Number(values.part); hasPassed && faults() < share; episode += parts)
    hasPassed = await play(planOf(episodeSeed(Number(values.seed), episode), OPERATIONS, only));

if (hasPassed) {
  const { user, system } = process.cpuUsage();
  for (const kind of [...counts.keys()].toSorted())
    print(`${String(counts.get(kind)).padStart(7)}  ${kind}`);
  print(`passed ${faults()} faults in ${((user + system) / 1e6).toFixed(1)} s of processor time`);
  print(`trace ${digest.digest("hex")}`);
} else process.exitCode = 1;
