// Plants bugs one by one in a copy of the tree and checks that each one's rule reports it.
// node test/torture/mutate.ts [--operations n] [--only text]

import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { plantedInCore } from "./planted-in-core.ts";
import { plantedInJournal } from "./planted-in-journal.ts";
import { type Edit, type Planted, plantedInBroker } from "./planted.ts";
import { plantedInVms } from "#test/torture/vms/planted.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

const ROOT = resolve(import.meta.dirname, "../..");
/** What the torture run needs of the tree. */
const COPIED = [
  "api",
  "config",
  "core",
  "broker",
  "io",
  "journal",
  "service",
  "state",
  "test",
  "package.json",
  "tsconfig.json",
];
const SEED = 20_261_121;
/** Another failure may end a run before the bug's own rule is broken. The next run has the next seed. */
const MOST_RUNS = 12;
/** A run that has not ended by then has found nothing. */
const LIMIT_MS = 1_800_000;

const { values } = parseArgs({
  options: {
    operations: { type: "string", default: "100000" },
    only: { type: "string", default: "" },
  },
});

interface Run {
  readonly ofVms: boolean;
  readonly seed: number;
  readonly operations: number;
}

interface Verdict {
  /** Operations until the failure. */
  readonly after: number;
  /** Empty if the run passed. */
  readonly words: string;
}

const folder = mkdtempSync(join(tmpdir(), "planted-"));
try {
  for (const name of COPIED) cpSync(join(ROOT, name), join(folder, name), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  const all = [...plantedInBroker, ...plantedInCore, ...plantedInJournal, ...plantedInVms];
  const planted = all.filter(({ bug }) => bug.includes(values.only));
  /** For each torture and seed, the run of its slowest finding. */
  const slowest = new Map<string, Run>();
  for (const one of planted) {
    const run = find(one);
    const key = `${run?.ofVms} ${run?.seed}`;
    if (run === undefined) process.exitCode = 1;
    else if (run.operations > (slowest.get(key)?.operations ?? 0)) slowest.set(key, run);
  }
  // A finding counts only if the same operations pass without the bug.
  for (const run of slowest.values()) {
    const { words } = torture(run);
    if (words !== "") throw new Error(`the tree fails as it is: ${words}`);
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/** Returns the run in which the bug's rule was broken. */
function find(planted: Planted): Run | undefined {
  const ofVms = plantedInVms.includes(planted);
  for (let seed = SEED; ; seed++) {
    const { after, words } = judge(planted, { ofVms, seed, operations: Number(values.operations) });
    const isLast = words === "" || seed + 1 === SEED + MOST_RUNS;
    const verdict = planted.reportedAs.test(words) ? "caught" : isLast ? "MISSED" : "again ";
    process.stdout.write(
      `${verdict}  ${String(after).padStart(6)}  ${planted.bug}\n${" ".repeat(16)}${words.slice(0, 200)}\n`,
    );
    if (verdict === "caught") return { ofVms, seed, operations: after + 1 };
    if (verdict === "MISSED") return undefined;
  }
}

function judge(planted: Planted, run: Run): Verdict {
  const { edits } = planted;
  const before = edits.map(({ file }) => [file, readFileSync(join(folder, file), "utf8")] as const);
  for (const one of edits) plant(one);
  try {
    return torture(run);
  } finally {
    for (const [file, text] of before) writeFileSync(join(folder, file), text);
  }
}

function plant({ file, find, put }: Edit): void {
  const path = join(folder, file);
  const text = readFileSync(path, "utf8");
  if (text.split(find).length !== 2) throw new Error(`${file} does not hold exactly once: ${find}`);
  writeFileSync(
    path,
    text.replace(find, () => put),
  );
}

function torture({ ofVms, seed, operations }: Run): Verdict {
  const wanted = ["--seed", String(seed), "--operations", String(operations)];
  // Whatever ends this process ends the run as well: a stuck one heeds no other signal.
  const { status, stdout, stderr } = spawnSync(
    "setpriv",
    [
      "--pdeathsig",
      "KILL",
      process.execPath,
      ...(ofVms ? ["test/torture/vms/run.ts"] : ["test/torture/in-process.ts", "--whole"]),
      ...wanted,
    ],
    {
      cwd: folder,
      env: { ...process.env, NODE_COMPILE_CACHE: join(folder, "compiled") },
      encoding: "utf8",
      timeout: LIMIT_MS,
      killSignal: "SIGKILL",
    },
  );
  const found = /^after (\d+) operations: (?:Error: )?(.*)$/m.exec(stdout);
  const words =
    found?.[2] ??
    (status === 0 ? "" : (stderr.split("\n").find((line) => line.includes("Error")) ?? "no end"));
  return { after: Number(found?.[1] ?? (status === 0 ? operations : 0)), words };
}
