// The cocoon-net process: one command line.

import { environmentWarnings } from "#config/load.ts";
import { processContext } from "./context.ts";
import { runCommandLine } from "./run-command-line.ts";

// Without a listener Node opens a debugger for it, to everybody on the machine.
process.on("SIGUSR1", () => undefined);
const context = processContext();
const warnings = environmentWarnings();
if (warnings !== "") context.terminal.err(warnings);
await runCommandLine(process.argv, context);
