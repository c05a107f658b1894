// Follows the store of the tortured cluster: each change of it, in order, and between what moments it was made.

import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { settle } from "#cluster/settle.ts";
import type { Entry } from "#cluster/store.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { History } from "./history.ts";

/** Between two readings of the store's revision, in milliseconds. */
const READ_EVERY = 200;

export interface Observer extends AsyncDisposable {
  readonly central: CentralStore;
  readonly era: number;
  /** What there is, by what the watch brought. */
  readonly view: ReadonlyMap<string, Entry>;
  /** As the history has it: no store's own prefix before the key. */
  readonly withoutRoot: <One extends { readonly key: string }>(entry: One) => One;
  /** Resolves when all that has been changed by now is in the history. */
  catchUp(): Promise<void>;
}

export async function observe(address: string, era: number, history: History): Promise<Observer> {
  const surroundings = { clock: systemClock, trouble: () => undefined };
  const central = await openCentralStore(address, surroundings);
  const { store, keys } = central;
  const closing = new AbortController();
  const { signal } = closing;
  const view = new Map<string, Entry>();
  const withoutRoot: Observer["withoutRoot"] = (entry) => ({
    ...entry,
    key: entry.key.slice(keys.root.length),
  });

  async function follow(): Promise<void> {
    for await (const observation of store.watch(`${keys.root}/`, 0n, signal)) {
      if ("restart" in observation) throw new Error("the store forgot what the observer missed");
      for (const change of observation.changes) {
        const { key, revision } = change;
        const value = "value" in change ? change.value : undefined;
        if ("value" in change) view.set(key, change);
        else view.delete(key);
        history.note({ kind: "stored", era, key: withoutRoot(change).key, value, revision });
      }
    }
  }

  async function read(): Promise<void> {
    while (!signal.aborted) {
      const begun = history.now();
      try {
        const { revision } = await store.range(keys.config, { limit: 1 });
        history.note({ kind: "read", era, begun, revision });
      } catch {
        // It is away: what is made now has no early bound.
      }
      await delay(READ_EVERY, undefined, { signal }).catch(() => undefined);
    }
  }

  const tasks = [follow(), read()];
  return {
    central,
    era,
    view,
    withoutRoot,
    async catchUp() {
      const id = randomUUID();
      const key = keys.check("observer");
      await settle(store, [], [{ key, value: id }]);
      await waitFor(() => view.get(key)?.value === id, { what: "the watch" });
    },
    async [Symbol.asyncDispose]() {
      closing.abort();
      await Promise.all(tasks);
      await store[Symbol.asyncDispose]();
    },
  };
}
