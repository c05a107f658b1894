// Plants bugs one by one in a copy of the tree and lets the torture run find each within the budget of the tests.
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
/** A run without an end by then has found nothing, as one has that only says of a step that it did not end. */
const LIMIT_MS = 600_000;

const { values } = parseArgs({
  options: {
    operations: { type: "string", default: "40000" },
    only: { type: "string", default: "" },
  },
});

interface Verdict {
  readonly caught: boolean;
  /** Operations until then. */
  readonly after: number;
  readonly words: string;
}

const folder = mkdtempSync(join(tmpdir(), "planted-"));
try {
  for (const name of COPIED) cpSync(join(ROOT, name), join(folder, name), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  const all = [...plantedInBroker, ...plantedInCore, ...plantedInJournal, ...plantedInVms];
  const planted = all.filter(({ bug }) => bug.includes(values.only));
  for (const ofVms of new Set(planted.map((one) => plantedInVms.includes(one)))) {
    const sound = torture(ofVms);
    if (sound.words !== "") throw new Error(`the tree fails as it is: ${sound.words}`);
  }
  for (const one of planted) {
    const { caught, after, words } = judge(one);
    process.stdout.write(
      `${caught ? "caught" : "MISSED"}  ${String(after).padStart(6)}  ${one.bug}\n${" ".repeat(16)}${words}\n`,
    );
    if (!caught) process.exitCode = 1;
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

function judge(planted: Planted): Verdict {
  const { edits } = planted;
  const before = edits.map(({ file }) => [file, readFileSync(join(folder, file), "utf8")] as const);
  for (const one of edits) plant(one);
  try {
    return torture(plantedInVms.includes(planted));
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

function torture(ofVms: boolean): Verdict {
  const wanted = ["--seed", String(SEED), "--operations", values.operations];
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
    { cwd: folder, encoding: "utf8", timeout: LIMIT_MS, killSignal: "SIGKILL" },
  );
  const found = /^after (\d+) operations: (?:Error: )?(.*)$/m.exec(stdout);
  const words =
    found?.[2] ??
    (status === 0 ? "" : (stderr.split("\n").find((line) => line.includes("Error")) ?? "no end"));
  return {
    caught: status === 1 && !words.startsWith("no end within"),
    after: Number(found?.[1] ?? (status === 0 ? values.operations : 0)),
    words: words.slice(0, 200),
  };
}
