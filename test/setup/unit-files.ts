// Divides the unit test files into those that share a worker and those that need their own.

import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

const ROOT = resolve(import.meta.dirname, "../..");

/** Commands listen for signals, and `vi` replaces modules and clocks. Neither may reach another file. */
const needsIsolation = (file: string): boolean =>
  file.startsWith("test/cli/") || /\bvi\./.test(readFileSync(join(ROOT, file), "utf8"));

/** `exclude` has the patterns of all other tests. */
export function unitFiles(exclude: readonly string[]): { shared: string[]; isolated: string[] } {
  const files = globSync("test/**/*.test.ts", { cwd: ROOT, exclude });
  const isolated = files.filter(needsIsolation);
  return { shared: files.filter((file) => !isolated.includes(file)), isolated };
}
