// Samples as they come, one line of JSON each, in a file for each row; the folder is not part of the repository.

import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus, release, totalmem } from "node:os";
import { join, resolve } from "node:path";
import type { Sample } from "./alternate.ts";

export const RESULTS = resolve(import.meta.dirname, "../dist/bench");

/** Begins a row's file anew: its first line says what is measured, where and when. */
export function samplesFile(folder: string, row: string): (sample: Sample) => void {
  mkdirSync(folder, { recursive: true });
  const path = pathOf(folder, row);
  writeFileSync(path, `${JSON.stringify(circumstances())}\n`);
  return (sample) => appendFileSync(path, `${JSON.stringify(sample)}\n`);
}

/** None when the row was never measured. */
export function readSamples(folder: string, row: string): readonly Sample[] {
  const path = pathOf(folder, row);
  if (!existsSync(path)) return [];
  const [, ...lines] = readFileSync(path, "utf8").trimEnd().split("\n");
  return lines.map((line): Sample => JSON.parse(line));
}

const pathOf = (folder: string, row: string): string => join(folder, `${row}.jsonl`);

export const circumstances = (): string =>
  `${new Date().toISOString()}; commit ${commit()}; ${machine()}`;

export function machine(): string {
  const system = /^PRETTY_NAME="(.*)"$/m.exec(readFileSync("/etc/os-release", "utf8"))?.[1];
  const memory = `${Math.round(totalmem() / 1024 ** 3)} GiB`;
  return [
    `${cpus().length} × ${cpus()[0]?.model ?? "unknown processor"}, ${memory}`,
    `${system ?? "unknown system"}, Linux ${release()}, Node ${process.version}`,
  ].join("; ");
}

/** The commit that is measured; `-dirty` when the sources differ from it. */
function commit(): string {
  const git = (...words: string[]): string =>
    execFileSync("git", words, { cwd: import.meta.dirname, encoding: "utf8" }).trim();
  const dirty = git("status", "--porcelain", "--", "..", ":!../bench", ":!../docs") !== "";
  return `${git("rev-parse", "--short=12", "HEAD")}${dirty ? "-dirty" : ""}`;
}
