// The machine's own network, for steps that download packages. The product never runs here.

import { join } from "node:path";
import { type RunOptions, attempt, run, start } from "./process.ts";

const ON_MACHINE = join(import.meta.dirname, "../setup/on-machine.sh");

export const machineNetwork = {
  exec: (argv: readonly string[], options?: RunOptions) => run([ON_MACHINE, ...argv], options),
  attempt: (argv: readonly string[], options?: RunOptions) =>
    attempt([ON_MACHINE, ...argv], options),
  spawn: (argv: readonly string[], options?: RunOptions) => start([ON_MACHINE, ...argv], options),
};
