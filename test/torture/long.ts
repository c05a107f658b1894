// `make torture-long`: runs every torture and every planted bug, and prints each part's result and time. As root, after make build.
// node test/torture/long.ts [--only pattern]

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { MINUTE, SECOND } from "#core/time.ts";
import { givenSeed } from "#test/kit/seed.ts";
import { isEveryday, kinds } from "#test/torture/cluster/plan.ts";

interface Part {
  readonly name: string;
  readonly command: string;
}

const ROOT = resolve(import.meta.dirname, "../..");
const LOGS = "dist/reports/torture-long";
/** A part that has not ended by then fails. */
const LIMIT = 60 * MINUTE;
/** Lines of a failed part's log that are printed. */
const SHOWN = 25;
/** The clusters' sessions end after 2 s, so all other parts yield to them. */
const NICE = { clusters: 0, others: 15 };

const { values } = parseArgs({ options: { only: { type: "string", default: "" } } });
const seed = `--seed ${givenSeed() ?? 1}`;
const faults = kinds.filter((kind) => !isEveryday(kind));
const events = kinds.filter(isEveryday);

/** One round in one cluster. A failure is not shrunk, because each try takes minutes. */
function round(name: string, store: string, chosen: readonly string[], steps: number): Part {
  const files = `--rounds ${LOGS}/${name}.jsonl --failure ${LOGS}/${name}-failure`;
  const plan = `--kinds "${chosen.join(",")}" --round ${steps} --steps ${steps} --least 0`;
  return {
    name,
    command: `env TORTURE_STORE=${store} node test/torture/cluster/long.ts ${seed} ${plan} ${files} --whole`,
  };
}

/** They wait for most of their time. In both lists the longest parts come first. */
const CLUSTERS: readonly Part[] = [
  { name: "cluster-planted", command: "node test/torture/cluster/find-planted.ts --jobs 1" },
  round("cluster-events", "etcd", events, events.length),
  round("cluster-faults-etcd", "etcd", faults, 150),
  round("cluster-faults-redis", "redis", faults, 150),
  { name: "local-moves", command: `node test/torture/cluster/local-nodes.ts ${seed} --steps 24` },
];
const OTHERS: readonly Part[] = [
  { name: "simulation", command: "make --no-print-directory --old-file setup simulate" },
  { name: "node-planted", command: "node test/torture/mutate.ts" },
  { name: "containerd", command: `node test/torture/real.ts containerd ${seed} --operations 200` },
  { name: "node-real", command: `node test/torture/real.ts ${seed} --operations 5000` },
  { name: "node", command: `node test/torture/in-process.ts ${seed} --operations 100000 --whole` },
  { name: "vms", command: `node test/torture/vms/run.ts ${seed} --operations 30000` },
];

const isChosen = ({ name }: Part): boolean => new RegExp(values.only).test(name);
if (![...CLUSTERS, ...OTHERS].some(isChosen)) throw new Error("--only matches no part");
const deadline = AbortSignal.timeout(LIMIT);
const print = (line: string) => process.stdout.write(`${line}\n`);
const secondsSince = (time: number): number => Math.round((performance.now() - time) / SECOND);
const results: { readonly hasPassed: boolean; readonly line: string }[] = [];

process.chdir(ROOT);
rmSync(LOGS, { recursive: true, force: true });
mkdirSync(LOGS, { recursive: true });
await Promise.all([runAll(CLUSTERS, NICE.clusters), runAll(OTHERS, NICE.others)]);
const failed = results.filter(({ hasPassed }) => !hasPassed).length;
print(`\n${results.map(({ line }) => line).join("\n")}`);
print(`${results.length - failed} passed, ${failed} failed, in ${secondsSince(0)} s`);
process.exitCode = failed === 0 ? 0 : 1;

/** One part at a time for each processor. */
async function runAll(parts: readonly Part[], nice: number): Promise<void> {
  const queue = parts.filter(isChosen).values();
  await Promise.all(
    Array.from({ length: availableParallelism() }, async () => {
      for (const part of queue) await run(part, nice);
    }),
  );
}

async function run({ name, command }: Part, nice: number): Promise<void> {
  const begun = performance.now();
  const log = join(LOGS, `${name}.log`);
  const output = openSync(log, "w");
  print(`started ${name}`);
  // The lane's end ends all of the part's processes.
  const lane = `setpriv --pdeathsig KILL nice -n ${nice} test/setup/lane.sh`;
  const child = spawn("sh", ["-c", `exec ${lane} ${command}`], {
    stdio: ["ignore", output, output],
    signal: deadline,
    killSignal: "SIGKILL",
  });
  closeSync(output);
  const [code] = await once(child, "exit").catch(() => []);
  const hasPassed = code === 0;
  const verdict = hasPassed ? "passed " : deadline.aborted ? "NO END " : "FAILED ";
  const line = `${verdict} ${name.padEnd(22)} ${String(secondsSince(begun)).padStart(4)} s  ${log}`;
  results.push({ hasPassed, line });
  print(line);
  if (hasPassed) return;
  for (const last of readFileSync(log, "utf8").trimEnd().split("\n").slice(-SHOWN))
    print(`    ${last}`);
}
