// Restarts the process under own-network.sh, unless it already runs there. All its threads and children are then cut off.

import { join } from "node:path";

export function leaveMachineNetwork(): void {
  if (process.env["TEST_OWN_NETWORK"]) return;
  const script = join(import.meta.dirname, "own-network.sh");
  if (process.execve === undefined) throw new Error("the tests need Linux and Node.js 24");
  process.execve(script, [script, process.execPath, ...process.execArgv, ...process.argv.slice(1)]);
}

/** vitest calls it before the first test of any project. */
export function setup(): void {
  leaveMachineNetwork();
}
