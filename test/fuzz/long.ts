// The long run by hand: as many inputs as are promised against the real broker.

import { spawnSync } from "node:child_process";
import { exit, stdout } from "node:process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { reportPath, tellReport } from "#test/kit/run-report.ts";
import { attackPools } from "./attack-pools.ts";
import { GROWTH, runCampaign } from "./campaign.ts";
import { testSeed } from "#test/kit/seed.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

/** Of each kind of input, what must get past the first length check. */
const SHARE = 0.5;
/** Of all requests for pools, those that are dear to read: more would leave no time for the others. */
const BOMBS = 1 / 500;
/** Bytes that may stay in the server of pools for each request: what it keeps up to a number makes some difference. */
const MAX_STAY = 50;
const { values } = parseArgs({
  options: {
    packets: { type: "string", default: "1000000" },
    bodies: { type: "string", default: "200000" },
    confs: { type: "string", default: "200000" },
    pools: { type: "string", default: "1000000" },
    rate: { type: "string", default: "3000" },
  },
});
const { packets, bodies, confs } = values;
const seed = testSeed();
const codec = spawnSync(
  process.execPath,
  [
    join(import.meta.dirname, "codec.ts"),
    "--seed",
    `${seed}`,
    "--packets",
    packets,
    "--confs",
    confs,
  ],
  { encoding: "utf8" },
);
if (codec.status !== 0) {
  stdout.write(`${codec.stdout}${codec.stderr}`);
  exit(1);
}
const pools = await attackPools({
  seed,
  count: Number(values.pools),
  bombs: BOMBS,
  tell: (text) => stdout.write(text),
});
const live = await runCampaign({
  seed,
  packets: Number(packets),
  bodies: Number(bodies),
  confs: Number(confs),
  rate: Number(values.rate),
  everyPlugin: 50,
});
const { memory, ...inputs } = live;
const faults = [...live.faults, ...pools.faults];
const { seconds, packets: flood, bodies: requests, confs: calls } = live;
tellReport(reportPath("fuzz"), {
  seed,
  packets: flood.sent,
  requests: requests.sent,
  calls: calls.sent,
  memory: `${memory.beforeKib} KiB before, ${memory.afterKib} KiB after`,
  faults: faults.length,
  seconds,
  inProcess: JSON.parse(codec.stdout) as unknown,
  pools,
  live,
});
for (const fault of faults) stdout.write(`${fault}\n`);
const shares = [inputs.packets.share, inputs.bodies.share, inputs.confs.share];
if (pools.growth > MAX_STAY) exit(1);
if (faults.length > 0 || memory.afterKib > memory.beforeKib * (1 + GROWTH)) exit(1);
if (Math.min(...shares, inputs.packets.reachedServer / inputs.packets.sent) < SHARE) exit(1);
