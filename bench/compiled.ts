// The benchmarks' own C programs: compiled when their sources have changed, into a folder that is not part of the repository.

import { existsSync, globSync, mkdirSync, renameSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { run } from "#test/kit/process.ts";

const FOLDER = resolve(import.meta.dirname, "../dist/bench/programs");
const LIMIT_MS = 600_000;

/** Compiles `bench/<name>.c`; gives the executable's path. */
export async function compile(name: string): Promise<string> {
  const executable = join(FOLDER, name);
  const changed = globSync(join(import.meta.dirname, "*.[ch]")).map(
    (path) => statSync(path).mtimeMs,
  );
  if (existsSync(executable) && statSync(executable).mtimeMs > Math.max(...changed))
    return executable;
  mkdirSync(FOLDER, { recursive: true });
  // Two benchmarks may begin at once.
  const own = `${executable}.${process.pid}`;
  const source = join(import.meta.dirname, `${name}.c`);
  const flags = ["-O2", "-Wall", "-Wextra", "-static"];
  await run(["gcc", ...flags, "-o", own, source], { limit: LIMIT_MS });
  renameSync(own, executable);
  return executable;
}
