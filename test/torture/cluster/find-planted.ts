// Plants bugs one by one in the program that the tortured nodes run, and checks that each one's rule reports it. As root.
// node test/torture/cluster/find-planted.ts [--minutes n] [--only pattern] [--seed n] [--jobs n]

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
/** Each kind of supply, and two nodes that survive the death of two. */
const NODES = 4;
/** Another failure may end a run before the bug's own rule is broken. The next run has the next seed. */
const MOST_RUNS = 3;
/** Lines of such a failure that are printed. */
const SHOWN = 12;
/** An exception is no report of a rule. */
const THROWN = /^\w*Error: /;

const { values } = parseArgs({
  options: {
    /** No round begins after this time, and the bug counts as missed. */
    minutes: { type: "string", default: "5" },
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
  const program = await buildPlanted(planted);
  for (let run = 0; run < MOST_RUNS; run++) {
    const begun = performance.now();
    const failures = await torture(planted, program, Number(values.seed) + run);
    const rule = failures.find((line) => planted.reportedAs.test(line) && !THROWN.test(line));
    const isLast = failures.length === 0 || run + 1 === MOST_RUNS;
    const verdict = rule !== undefined ? "found " : isLast ? "MISSED" : "again ";
    const seconds = Math.round((performance.now() - begun) / 1_000);
    const why = rule ?? failures.slice(0, SHOWN).join("\n        ");
    process.stdout.write(`${verdict}  ${planted.bug} (${seconds} s)\n        ${why}\n`);
    if (verdict === "MISSED") process.exitCode = 1;
    if (verdict !== "again ") return;
  }
}

/** Returns the lines of the run's failure, or none if it passed. */
async function torture(
  { troubles, nodes = NODES }: PlantedInCluster,
  program: string,
  seed: number,
): Promise<readonly string[]> {
  const rounds = join(program, `../rounds-${seed}.jsonl`);
  const own = ["--rounds", rounds, "--failure", `${program}.failure-${seed}`];
  const short = ["--least", "0", "--whole", "--impatient", "--gap", GAP, "--round", ROUND];
  const size = ["--nodes", String(nodes), "--minutes", values.minutes];
  const words =
    troubles === "local"
      ? [LOCAL, "--only", "migration, none", "--steps", "5"]
      : [LONG, ...own, ...short, ...size, "--kinds", troubles.join(",")];
  const command = [LANE, process.execPath, ...words, "--seed", String(seed)];
  const { code, stdout, stderr } = await start(command, {
    env: { TORTURE_PROGRAM: program, NODE_COMPILE_CACHE: join(program, "../compiled") },
  }).exited;
  if (code === 0) return [];
  return (/^seed .*\n([^]*)/m.exec(stdout)?.[1] ?? `Error: exit code ${code}\n${stderr}`).split(
    "\n",
  );
}
