// Plants each bug in the simulation, and checks that random plans break its rule.
// node test/simulation/find-planted.ts [--faults n] [--only text]

import { spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { bundleSimulation } from "./bundle.ts";
import { plantedInSimulation } from "./planted.ts";

const { values } = parseArgs({
  options: { faults: { type: "string", default: "10000" }, only: { type: "string", default: "" } },
});

for (const { bug, edits, reportedAs, faults } of plantedInSimulation) {
  if (!bug.includes(values.only)) continue;
  const program = await bundleSimulation("planted", edits);
  const options = [program, "--faults", values.faults, "--shrink", "0"];
  if (faults !== undefined) options.push("--only", faults);
  const { stdout } = spawnSync(process.execPath, options, { encoding: "utf8" });
  const failure = /^failed .*/.exec(stdout)?.[0] ?? "";
  const isCaught = reportedAs.test(failure);
  if (!isCaught) process.exitCode = 1;
  process.stdout.write(`${isCaught ? "caught" : "MISSED"}  ${bug}\n        ${failure}\n`);
}
