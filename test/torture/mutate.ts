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
/** A run that has not ended by then has found nothing. */
const LIMIT_MS = 1_800_000;

const { values } = parseArgs({
  options: {
    operations: { type: "string", default: "100000" },
    only: { type: "string", default: "" },
  },
});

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
  /** For each of the two tortures, the operations that its slowest finding needed. */
  const needed = new Map<boolean, number>();
  for (const one of planted) {
    const { after, words } = judge(one);
    const caught = one.reportedAs.test(words);
    process.stdout.write(
      `${caught ? "caught" : "MISSED"}  ${String(after).padStart(6)}  ${one.bug}\n${" ".repeat(16)}${words.slice(0, 200)}\n`,
    );
    const ofVms = plantedInVms.includes(one);
    if (caught) needed.set(ofVms, Math.max(after, needed.get(ofVms) ?? 0));
    else process.exitCode = 1;
  }
  // A finding counts only if the same operations pass without the bug.
  for (const [ofVms, operations] of needed) {
    const { words } = torture(ofVms, operations + 1);
    if (words !== "") throw new Error(`the tree fails as it is: ${words}`);
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

function judge(planted: Planted): Verdict {
  const { edits } = planted;
  const before = edits.map(({ file }) => [file, readFileSync(join(folder, file), "utf8")] as const);
  for (const one of edits) plant(one);
  try {
    return torture(plantedInVms.includes(planted), Number(values.operations));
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

function torture(ofVms: boolean, operations: number): Verdict {
  const wanted = ["--seed", String(SEED), "--operations", String(operations)];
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
