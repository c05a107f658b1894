// Joins the reads and the transactions of many concurrent moves, so that a host's evacuation takes a few requests.

import { randomUUID } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import type { CentralStore } from "./central-store.ts";
import {
  type Entry,
  MAX_OPERATIONS,
  MAX_TRANSACTION,
  type Outcome,
  type Store,
  type Transaction,
} from "./store.ts";

const made = new WeakMap<CentralStore, CentralStore>();

/**
 * A joined transaction has another ID. After `outcome-unknown`, its repetition may therefore fail on conditions that the first try has
 * changed. Use this only where each transaction has a condition on a key that it changes, and a failure leads to a new read.
 */
export function batched(central: CentralStore): CentralStore {
  const { store } = central;
  const joined = made.get(central) ?? {
    ...central,
    store: {
      get: inBatches(fitsRead, (reads) => readAll(store, reads)),
      transaction: inBatches(fitsTransaction, (transactions) => makeAll(store, transactions)),
      range: (prefix, options) => store.range(prefix, options),
      watch: (prefix, from, signal) => store.watch(prefix, from, signal),
      session: (seconds, renewWithin) => store.session(seconds, renewWithin),
      [Symbol.asyncDispose]: () => store[Symbol.asyncDispose](),
    },
  };
  made.set(central, joined);
  return joined;
}

/** One round of batches runs at a time. Requests that arrive meanwhile share the next. Each caller has one request waiting. */
function inBatches<Request, Answer>(
  fits: (batch: readonly Request[], next: Request) => boolean,
  send: (batch: readonly Request[]) => readonly Promise<Answer>[],
): (request: Request) => Promise<Answer> {
  type Batch = { requests: Request[]; resolvers: ((answer: Promise<Answer>) => void)[] };
  let waiting: Batch[] = [];
  let last: Promise<unknown> = Promise.resolve();

  async function round(): Promise<void> {
    await setImmediate();
    const batches = waiting;
    waiting = [];
    const answers = batches.flatMap(({ requests, resolvers }) =>
      send(requests).map((answer, at) => (resolvers[at]?.(answer), answer)),
    );
    await Promise.allSettled(answers);
  }

  return (request) =>
    new Promise((resolve) => {
      if (waiting.length === 0) last = last.then(round);
      const batch = waiting.at(-1);
      if (batch === undefined || !fits(batch.requests, request))
        return void waiting.push({ requests: [request], resolvers: [resolve] });
      batch.requests.push(request);
      batch.resolvers.push(resolve);
    });
}

type Read = readonly string[];

/** Every backend reads this many keys at one revision. */
const fitsRead = (batch: readonly Read[], next: Read): boolean =>
  new Set([...batch, next].flat()).size <= MAX_OPERATIONS;

function readAll(store: Store, reads: readonly Read[]): Promise<(Entry | undefined)[]>[] {
  const keys = [...new Set(reads.flat())];
  const found = store
    .get(keys)
    .then((entries) => new Map(keys.map((key, at) => [key, entries[at]])));
  return reads.map((read) => found.then((entries) => read.map((key) => entries.get(key))));
}

/** Transactions may share a condition, but none may depend on a key that another changes. */
function fitsTransaction(batch: readonly Transaction[], next: Transaction): boolean {
  const conditions = batch.flatMap((one) => one.conditions);
  const changes = batch.flatMap((one) => one.changes);
  const isUsed = (key: string, by: readonly { key: string }[]) => by.some((one) => one.key === key);
  const all = [...changes, ...next.changes];
  return (
    conditions.length + next.conditions.length <= MAX_OPERATIONS &&
    all.length <= MAX_OPERATIONS &&
    all.reduce((sum, { value = "" }) => sum + Buffer.byteLength(value), 0) <= MAX_TRANSACTION &&
    !next.changes.some(({ key }) => isUsed(key, changes) || isUsed(key, conditions)) &&
    !next.conditions.some(({ key }) => isUsed(key, changes))
  );
}

function makeAll(store: Store, batch: readonly Transaction[]): Promise<Outcome>[] {
  if (batch.length === 1) return batch.map((one) => store.transaction(one));
  const together = store.transaction({
    id: randomUUID(),
    conditions: batch.flatMap(({ conditions }) => conditions),
    changes: batch.flatMap(({ changes }) => changes),
  });
  // One failed condition must not stop the others.
  return batch.map((one) => together.then((all) => (all.made ? all : store.transaction(one))));
}
