// Plants each bug in the simulation, and checks that random plans break its rule.
// node test/simulation/find-planted.ts [--faults n] [--seed n] [--only text]

import { execFile } from "node:child_process";
import { availableParallelism } from "node:os";
import { parseArgs, promisify } from "node:util";
import { bundleSimulation } from "./bundle.ts";
import { plantedInSimulation } from "./planted.ts";

const { values } = parseArgs({
  options: {
    faults: { type: "string", default: "3000" },
    seed: { type: "string", default: "1" },
    only: { type: "string", default: "" },
  },
});
const waiting = plantedInSimulation.filter(({ bug }) => new RegExp(values.only).test(bug)).values();

async function work(lane: number): Promise<void> {
  for (const { bug, edits, reportedAs, faults } of waiting) {
    const program = await bundleSimulation(`planted-${lane}`, edits);
    const options = [program, "--faults", values.faults, "--seed", values.seed, "--shrink", "0"];
    if (faults !== undefined) options.push("--only", faults);
    const { stdout } = await promisify(execFile)(process.execPath, options).catch((ended) => ended);
    const failure = /^failed .*/.exec(stdout)?.[0] ?? "";
    const isCaught = reportedAs.test(failure);
    if (!isCaught) process.exitCode = 1;
    process.stdout.write(`${isCaught ? "caught" : "MISSED"}  ${bug}\n        ${failure}\n`);
  }
}

await Promise.all(Array.from({ length: availableParallelism() }, (_, lane) => work(lane)));
