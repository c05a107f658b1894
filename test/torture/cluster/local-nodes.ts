// Tortures routes and moves on platform `local`: VMs migrate while brokers, hosts, routes and keys of the store fail. As root, in a lane.
// node test/torture/cluster/local-nodes.ts [--steps n] [--seed n] [--only regex]. TORTURE_STORE=redis: the store is a Redis.

import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { testSeed } from "#test/kit/seed.ts";
import { randomFrom } from "#test/torture/random.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";
import { writeEvidence } from "./local-evidence.ts";
import { makePeace, requireOneHolder } from "./local-rules.ts";
import { SITUATIONS } from "./local-situations.ts";
import { Broken, makeWorld } from "./local-world.ts";

leaveMachineNetwork();

const { values } = parseArgs({
  options: {
    steps: { type: "string", default: "60" },
    seed: { type: "string", default: "" },
    only: { type: "string", default: "" },
  },
});
const seed = values.seed === "" ? testSeed() : Number(values.seed);
const random = randomFrom(seed);
const names = Object.keys(SITUATIONS).filter((name) => new RegExp(values.only).test(name));
if (names.length === 0)
  throw new Error(`--only matches none of: ${Object.keys(SITUATIONS).join("; ")}`);

await using world = await makeWorld(random);
/** Each situation comes once, in a random order, before any comes again. */
let due: string[] = [];
let current = "the start";

async function step(): Promise<void> {
  if (due.length === 0) due = [...names];
  current = due.splice(random.below(due.length), 1)[0]!;
  process.stderr.write(`${new Date().toISOString()} ${current}\n`);
  await SITUATIONS[current]!(world);
  await makePeace(world);
}

const counts: Record<string, number> = {};
const stop = new AbortController();
const watching = (async () => {
  while (!stop.signal.aborted) await requireOneHolder(world).then(() => delay(50));
})();
try {
  await Promise.race([makePeace(world), watching]);
  for (let count = 0; count < Number(values.steps); count++) {
    await Promise.race([step(), watching]);
    counts[current] = (counts[current] ?? 0) + 1;
  }
  process.stdout.write(`no rule was broken in these steps: ${JSON.stringify(counts)}\n`);
} catch (thrown) {
  process.stdout.write(
    `seed ${seed}, in "${current}", after ${JSON.stringify(counts)}:\n${thrown instanceof Broken ? thrown.message : String(thrown)}\n`,
  );
  await writeEvidence(world);
  process.exitCode = 1;
} finally {
  stop.abort();
  await watching.catch(() => undefined);
}
