// Whether a central store can serve a cluster: what a few transactions show, and what the backend knows of its server.

import { randomUUID } from "node:crypto";
import { toBrokerError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import type { CentralStore } from "./central-store.ts";
import { readNodes } from "./read-nodes.ts";
import { readClusterConfig } from "./records.ts";
import type { StoreFinding } from "./store-finding.ts";

/** Transactions that are timed, one after the other. */
const TRANSACTIONS = 20;
/** Slower than this, registrations of many nodes begin to wait for each other. */
const SLOW: Millis = 100;
/** Seconds after which our keys go by themselves, should this process die. */
const SESSION_SECONDS = 10;
/** Entries without sense that one finding names. */
const MAX_NAMED = 5;

/** Ends after the first finding when the store does not answer. */
export async function probeStore(central: CentralStore): Promise<readonly StoreFinding[]> {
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

const ok = (check: string, detail: string): StoreFinding => ({
  check,
  state: "ok",
  detail,
  remedy: "",
});

function failed(check: string, thrown: unknown): StoreFinding {
  const { message, hint } = toBrokerError(thrown);
  return { check, state: "problem", detail: message, remedy: hint };
}

async function guarded(
  check: string,
  look: () => Promise<readonly StoreFinding[]>,
): Promise<readonly StoreFinding[]> {
  try {
    return await look();
  } catch (thrown) {
    return [failed(check, thrown)];
  }
}

async function timeTransactions(central: CentralStore): Promise<readonly StoreFinding[]> {
  let times: readonly Millis[];
  try {
    times = await makeTransactions(central);
  } catch (thrown) {
    const { code, message, hint } = toBrokerError(thrown);
    if (code !== "store-refused") throw thrown;
    const remedy = `none for a read-only user; otherwise ${hint}`;
    return [
      { check: "rights", state: "warning", detail: `writes are refused: ${message}`, remedy },
    ];
  }
  const [median = 0, longest = 0] = [times[TRANSACTIONS / 2], times.at(-1)];
  const detail = `${TRANSACTIONS} transactions took ${median.toFixed(1)} ms each (median), ${longest.toFixed(1)} ms at most`;
  if (median <= SLOW) return [ok("latency", detail)];
  const remedy = "give the store a faster disk, or one that is nearer; nodes keep serving";
  return [{ check: "latency", state: "warning", detail, remedy }];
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

async function readCluster(central: CentralStore): Promise<readonly StoreFinding[]> {
  const { store, keys } = central;
  const [entry] = await store.get([keys.config]);
  const place = keys.shown(keys.config);
  if (entry === undefined)
    return [
      {
        check: "cluster",
        state: "warning",
        detail: `there is no cluster: ${place} is missing`,
        remedy: "create one with cocoon-net cluster init, or correct the prefix in --store",
      },
    ];
  const read = readClusterConfig(entry.value);
  const { nodes, nonsense } = await readNodes(central);
  const wrong = "fault" in read ? [{ key: place, fault: read.fault }, ...nonsense] : nonsense;
  if (wrong.length === 0) return [ok("cluster", `${nodes.length} nodes, every entry is valid`)];
  const named = wrong.slice(0, MAX_NAMED).map(({ key, fault }) => `${key} (${fault})`);
  return [
    {
      check: "cluster",
      state: "problem",
      detail: `${wrong.length} entries are invalid: ${named.join("; ")}`,
      remedy: "correct or delete them; docs/cluster.md says what belongs there",
    },
  ];
}
