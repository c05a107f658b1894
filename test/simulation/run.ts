// Runs the cluster simulation.
// node test/simulation/run.ts [--seed n] [--faults n] [--only FAULTS] [--plan FILE] [--shrink TRIES] [--failure PATH]

import { spawnSync } from "node:child_process";
import { bundleSimulation } from "./bundle.ts";

const program = await bundleSimulation("run");
const options = ["--failure", program.replace(/run\.mjs$/, "failure"), ...process.argv.slice(2)];
process.exitCode =
  spawnSync(process.execPath, [program, ...options], { stdio: "inherit" }).status ?? 1;
