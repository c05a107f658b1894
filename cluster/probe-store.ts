// Whether a central store can serve a cluster: what a few transactions show, and what the backend knows of its server.

import { randomUUID } from "node:crypto";
import { toBrokerError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";
import type { CentralStore } from "./central-store.ts";
import { readNodes } from "./read-nodes.ts";
import { readClusterConfig } from "./records.ts";

/** Transactions that are timed, one after the other. */
const TRANSACTIONS = 20;
/** Slower than this, registrations of many nodes begin to wait for each other. */
const SLOW: Millis = 100;
/** Seconds after which our keys go by themselves, should this process die. */
const SESSION_SECONDS = 10;
/** Entries without sense that one finding names. */
const MAX_NAMED = 5;

/** Ends after the first finding when the store does not answer. */
export async function probeStore(central: CentralStore): Promise<readonly Finding[]> {
  const { store, keys } = central;
  try {
    await store.get([keys.config]);
  } catch (thrown) {
    return [failed("answer", thrown)];
  }
  const findings = [
    await guarded("server", async () => (await central.inspect?.()) ?? []),
    await guarded("transactions", () => timeTransactions(central)),
    await guarded("cluster", () => readCluster(central)),
  ];
  return [ok("answer", "the store answers"), ...findings.flat()];
}

function failed(check: string, thrown: unknown): Finding {
  const { message, hint } = toBrokerError(thrown);
  return { ...findingOf("answer", { why: message, hint }), check };
}

async function guarded(
  check: string,
  look: () => Promise<readonly Finding[]>,
): Promise<readonly Finding[]> {
  try {
    return await look();
  } catch (thrown) {
    return [failed(check, thrown)];
  }
}

async function timeTransactions(central: CentralStore): Promise<readonly Finding[]> {
  let times: readonly Millis[];
  try {
    times = await makeTransactions(central);
  } catch (thrown) {
    const { code, message, hint } = toBrokerError(thrown);
    if (code !== "store-refused") throw thrown;
    return [findingOf("rights/read-only", { cause: message, hint })];
  }
  const [median = 0, longest = 0] = [times[TRANSACTIONS / 2], times.at(-1)];
  const detail = `${TRANSACTIONS} transactions took ${median.toFixed(1)} ms each (median), ${longest.toFixed(1)} ms at most`;
  return [median <= SLOW ? ok("latency", detail) : findingOf("latency", { why: detail })];
}

/** Their times in ascending order. All are under a key of our own, which the session takes away. */
async function makeTransactions({ store, keys }: CentralStore): Promise<readonly Millis[]> {
  const session = await store.session(SESSION_SECONDS);
  const key = keys.check(randomUUID());
  const times: Millis[] = [];
  try {
    for (let count = 0; count < TRANSACTIONS; count++) {
      const begun = performance.now();
      const changes = [{ key, value: `${count}`, session }];
      await store.transaction({ id: randomUUID(), conditions: [], changes });
      times.push(performance.now() - begun);
    }
  } finally {
    await session.close();
  }
  return times.toSorted((one, other) => one - other);
}

async function readCluster(central: CentralStore): Promise<readonly Finding[]> {
  const { store, keys } = central;
  const [entry] = await store.get([keys.config]);
  const place = keys.shown(keys.config);
  if (entry === undefined) return [findingOf("cluster/missing", { key: place })];
  const read = readClusterConfig(entry.value);
  const { nodes, nonsense } = await readNodes(central);
  const wrong = "fault" in read ? [{ key: place, fault: read.fault }, ...nonsense] : nonsense;
  if (wrong.length === 0) return [ok("cluster", `${nodes.length} nodes, every entry is valid`)];
  const named = wrong.slice(0, MAX_NAMED).map(({ key, fault }) => `${key} (${fault})`);
  return [findingOf("cluster/invalid", { count: wrong.length, entries: named.join("; ") })];
}
