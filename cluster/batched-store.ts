// Joins the reads and the transactions of many concurrent moves, so that a host's evacuation takes a few requests.

import { randomUUID } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { CentralStore } from "./central-store.ts";
import {
  type Condition,
  type Entry,
  type KeyChange,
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
      ...store,
      get: inBatches(() => reads(store)),
      transaction: inBatches(() => transactions(store)),
    },
  };
  made.set(central, joined);
  return joined;
}

interface Batch<Request, Answer> {
  /** False where the request needs another batch. The first one always fits. */
  add(request: Request): boolean;
  /** The first call sends the batch. */
  answer(request: Request): Promise<Answer>;
}

/**
 * One round of batches runs at a time. Requests that arrive meanwhile share the next. Each caller has one request waiting. A round's
 * callers get their answers together, so that they also share the disk writes that follow.
 */
function inBatches<Request, Answer>(
  open: () => Batch<Request, Answer>,
): (request: Request) => Promise<Answer> {
  const waiting: { send(): Promise<Answer>; resolve(answer: Promise<Answer>): void }[] = [];
  let batch = open();
  let last: Promise<unknown> = Promise.resolve();

  async function round(): Promise<void> {
    await setImmediate();
    batch = open();
    const sent = waiting.splice(0).map((caller) => ({ caller, answer: caller.send() }));
    await Promise.allSettled(sent.map(({ answer }) => answer));
    for (const { caller, answer } of sent) caller.resolve(answer);
  }

  return (request) =>
    new Promise((resolve) => {
      if (waiting.length === 0) last = last.then(round);
      while (!batch.add(request)) batch = open();
      const own = batch;
      waiting.push({ send: () => own.answer(request), resolve });
    });
}

/** Every backend reads {@link MAX_OPERATIONS} keys at one revision. */
function reads(store: Store): Batch<readonly string[], readonly (Entry | undefined)[]> {
  const keys = new Set<string>();
  let found: Promise<ReadonlyMap<string | undefined, Entry | undefined>> | undefined;
  return {
    add(next) {
      const added = next.filter((key) => !keys.has(key));
      if (keys.size > 0 && keys.size + added.length > MAX_OPERATIONS) return false;
      for (const key of added) keys.add(key);
      return true;
    },
    async answer(own) {
      const entries = await (found ??= store
        .get([...keys])
        .then((all) => new Map(all.map((entry) => [entry?.key, entry]))));
      return own.map((key) => entries.get(key));
    },
  };
}

/** Transactions may share a condition, and a change on which none of them depends. None may depend on a key that another changes. */
function transactions(store: Store): Batch<Transaction, Outcome> {
  const conditions = new Map<string, Condition>();
  const changes = new Map<string, KeyChange>();
  const all: Transaction[] = [];
  let bytes = 0;
  let together: Promise<Outcome> | undefined;
  return {
    add(next) {
      const size = next.changes.reduce((sum, { value = "" }) => sum + Buffer.byteLength(value), 0);
      const fits =
        fitInto(conditions, next.conditions) &&
        fitInto(changes, next.changes) &&
        bytes + size <= MAX_TRANSACTION &&
        !next.changes.some(({ key }) => conditions.has(key)) &&
        !next.conditions.some(({ key }) => changes.has(key));
      if (!fits && all.length > 0) return false;
      for (const one of next.conditions) conditions.set(one.key, one);
      for (const one of next.changes) changes.set(one.key, one);
      bytes += size;
      return all.push(next) > 0;
    },
    async answer(one) {
      if (all.length === 1) return store.transaction(one);
      const outcome = await (together ??= store.transaction({
        id: randomUUID(),
        conditions: [...conditions.values()],
        changes: [...changes.values()],
      }));
      // One failed condition must not stop the others.
      return outcome.made ? outcome : store.transaction(one);
    },
  };
}

/** Each operation must be new, or the same as the one that its key has. */
function fitInto<Operation extends { readonly key: string }>(
  known: ReadonlyMap<string, Operation>,
  operations: readonly Operation[],
): boolean {
  const others = operations.filter((one) => !isDeepStrictEqual(known.get(one.key), one));
  return known.size + others.length <= MAX_OPERATIONS && !others.some(({ key }) => known.has(key));
}
