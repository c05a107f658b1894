// The long torture runs on a whole node, by hand: as root, after make build.
// node test/torture/real.ts [processes|containerd] [--operations n] [--minutes n] [--seed n]

import { testSeed } from "#test/kit/seed.ts";
import { parseArgs } from "node:util";
import { reportPath, tellReport } from "#test/kit/run-report.ts";
import { tortureContainerd } from "./containerd-run.ts";
import { tortureReally } from "./real-run.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    operations: { type: "string", default: "20000" },
    seed: { type: "string", default: "" },
    minutes: { type: "string", default: "Infinity" },
  },
});
const runs = { processes: tortureReally, containerd: tortureContainerd };
const [name = "processes"] = positionals;
if (name !== "processes" && name !== "containerd")
  throw new Error(`there is no run "${name}": name processes or containerd`);

const seed = values.seed === "" ? testSeed() : Number(values.seed);
const report = await runs[name](Number(values.operations), seed, Number(values.minutes));
tellReport(reportPath(`torture-${name}`), report);
