// The torture of VM life cycles. No address has two holders, and a well-behaved VM gets an address while one is available.
// node test/torture/vms/run.ts [--operations n] [--seed n] [--transcript file]
// Two revisions behave alike if their transcripts of one seed are equal.

import { appendFileSync } from "node:fs";
import { mock } from "node:test";
import { parseArgs } from "node:util";
import { testSeed } from "#test/kit/seed.ts";
import { episodeSeed } from "#test/torture/random.ts";
import { runVmEpisode } from "./episode.ts";
import { runRecordEpisode } from "./records.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

const EPISODE = 200;
/** One episode in this many has named VMs. */
const RECORDS_EVERY = 5;

const { values } = parseArgs({
  options: {
    operations: { type: "string", default: "20000" },
    seed: { type: "string" },
    transcript: { type: "string" },
  },
});
const { transcript } = values;
const seed = Number(values.seed ?? testSeed());
const totals: Record<string, number> = {};
mock.timers.enable({ apis: ["setTimeout"] });
for (let done = 0; done < Number(values.operations); done += EPISODE) {
  const trace: string[] = [];
  try {
    const run: typeof runVmEpisode | typeof runRecordEpisode =
      (done / EPISODE) % RECORDS_EVERY === 1 ? runRecordEpisode : runVmEpisode;
    const counts = await run(
      episodeSeed(seed, done),
      EPISODE,
      (time) => mock.timers.tick(time),
      trace,
      transcript === undefined
        ? undefined
        : (entry) => appendFileSync(transcript, `${JSON.stringify(entry)}\n`),
    );
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  } catch (thrown) {
    process.stdout.write(
      `${trace.join("\n")}\nafter ${done + trace.length} operations: ${String(thrown)}\n`,
    );
    process.exitCode = 1;
    break;
  }
}
process.stdout.write(`${JSON.stringify(totals)}\n`);
