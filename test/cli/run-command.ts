// The command as a process: arguments in, exit code and both outputs back.

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

/** The build starts four times faster than the sources. `make test` has just made it; elsewhere it may be stale. */
const entry = process.env["TEST_BUILT"] === "1" ? "dist/cocoon-net.mjs" : "cli/main.ts";
export const MAIN = fileURLToPath(new URL(`../../${entry}`, import.meta.url));
const LIMIT_MS = 90_000;

export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** What makes a start faster, and changes nothing else. */
const { PATH = "", NODE_COMPILE_CACHE = "" } = process.env;

/** Runs the command with this Node, in an environment without settings of ours. */
export function runCommand(
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<CommandResult> {
  return new Promise((resolve) => {
    const env = { PATH, NODE_COMPILE_CACHE, COLUMNS: "100", ...environment };
    const child = execFile(
      process.execPath,
      [MAIN, ...args],
      { env, timeout: LIMIT_MS },
      (_error, out, err) => resolve({ code: child.exitCode ?? -1, out, err }),
    );
  });
}
