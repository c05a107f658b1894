// Task: keeps a copy of the store's keys under some prefixes, on one connection.

import { HOUR } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { CentralStore, Interest } from "#cluster/central-store.ts";
import type { Keys } from "#cluster/keys.ts";
import { readAll } from "#cluster/read-all.ts";
import { type ClusterConfig, readClusterConfig, valueIn } from "#cluster/records.ts";
import { MAX_BLOCKS } from "#cluster/registration.ts";
import { type Entry, MAX_PAGE } from "#cluster/store.ts";

export interface Watcher {
  interest(): Partial<Interest>;
  /** Without a key, a subscription began. Anything may have changed before it. */
  changed(key: string | undefined): void;
}

/** `config` is undefined while the store has no cluster. */
export interface KeyView<Value> {
  /** They are read in this order. */
  prefixes(keys: Keys, config: ClusterConfig | undefined): readonly string[];
  /** Undefined leaves the entry out. */
  parse(entry: Entry, keys: Keys): Value | undefined;
  /** Receives all values by key, after each change and each registration. */
  take(values: ReadonlyMap<string, Value>, keys: Keys, config: ClusterConfig | undefined): void;
  /** The store answers, but the keys cannot be read. There may be too many. */
  refused?(error: Error): void;
}

/** Calls `refresh` when its interest may have changed. */
export function followKeys<Value>(
  { store, keys }: CentralStore,
  view: KeyView<Value>,
  refresh: () => void,
): Keeper & Watcher {
  const changed = new Set<string>();
  let values = new Map<string, Value>();
  let config: ClusterConfig | undefined;
  let isStale = true;

  function keep(entry: Entry | undefined): void {
    const value = entry && view.parse(entry, keys);
    if (entry !== undefined && value !== undefined) values.set(entry.key, value);
  }

  async function read(): Promise<void> {
    const isWhole = isStale || changed.size >= MAX_PAGE;
    const names = isWhole ? [] : [...changed];
    changed.clear();
    isStale = false;
    if (isWhole) {
      config = valueIn((await store.get([keys.config]))[0], readClusterConfig);
      refresh();
      values = new Map();
      for (const prefix of view.prefixes(keys, config))
        (await readAll(store, prefix, MAX_BLOCKS)).entries.forEach(keep);
    }
    const [after, ...found] = await store.get([keys.config, ...names]);
    for (const name of names) values.delete(name);
    found.forEach(keep);
    // A store that was emptied meanwhile gave half a list.
    if (valueIn(after, readClusterConfig)?.id === config?.id) view.take(values, keys, config);
    else note(undefined);
  }

  function note(key: string | undefined): void {
    if (key === undefined || key === keys.config) isStale = true;
    else changed.add(key);
    keeper.touch();
  }

  const keeper = createKeeper({
    name: "followed keys",
    // The first subscription asks for the first look.
    first: HOUR,
    // The control loop reports a failing store, and the keeper tries again.
    trouble(error) {
      if (error.code === "store-refused") view.refused?.(error);
    },
    look: () =>
      read().catch((thrown: unknown) => {
        isStale = true;
        throw thrown;
      }),
  });
  return {
    ...keeper,
    interest: () => ({ keys: [keys.config], prefixes: view.prefixes(keys, config) }),
    changed: note,
  };
}
