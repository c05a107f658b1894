// Plants bugs one by one in the program that the tortured nodes run, and sees whether a rule is broken. As root.
// node test/torture/cluster/find-planted.ts [--steps n] [--only pattern] [--seed n] [--jobs n]

import { join } from "node:path";
import { parseArgs } from "node:util";
import { start } from "#test/kit/process.ts";
import { buildPlanted } from "./planted-program.ts";
import { type PlantedInCluster, plantedInCluster } from "./planted.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

const LONG = join(import.meta.dirname, "long.ts");
const LANE = join(import.meta.dirname, "../../setup/lane.sh");
const LOCAL = join(import.meta.dirname, "local-nodes.ts");
/** Of a plan for one bug: milliseconds between two steps, and steps. */
const [GAP, ROUND] = ["2500", "12"];

const { values } = parseArgs({
  options: {
    steps: { type: "string", default: "300" },
    only: { type: "string", default: "" },
    /** Bugs that are looked for at the same time. */
    jobs: { type: "string", default: "2" },
    seed: { type: "string", default: "5" },
  },
});

const queue = plantedInCluster.filter(({ bug }) => new RegExp(values.only).test(bug)).values();
await Promise.all(
  Array.from({ length: Number(values.jobs) }, async () => {
    for (const planted of queue) await find(planted);
  }),
);

async function find(planted: PlantedInCluster): Promise<void> {
  const begun = performance.now();
  const program = await buildPlanted(planted);
  const { troubles } = planted;
  const both = ["--seed", values.seed, "--steps", values.steps];
  const own = ["--rounds", join(program, "../rounds.jsonl"), "--failure", `${program}.failure`];
  const short = ["--least", "0", "--whole", "--impatient", "--gap", GAP, "--round", ROUND];
  const words =
    troubles === "local" ? [LOCAL] : [LONG, ...own, ...short, "--kinds", troubles.join(",")];
  const { code, stdout, stderr } = await start([LANE, process.execPath, ...words, ...both], {
    env: { TORTURE_PROGRAM: program, NODE_COMPILE_CACHE: join(program, "../compiled") },
  }).exited;
  const rule = /^seed .*\n(.*)$/m.exec(stdout)?.[1] ?? "";
  // That something else went wrong is no proof that a rule sees the bug.
  const isFound = code === 1 && rule !== "" && !/^\w*Error: /.test(rule);
  const seconds = Math.round((performance.now() - begun) / 1_000);
  process.stdout.write(
    `${isFound ? "found " : "MISSED"}  ${planted.bug} (${seconds} s)\n        ${rule || stderr}\n`,
  );
  if (!isFound) process.exitCode = 1;
}
