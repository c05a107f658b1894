// Wakes a control loop when one of its keys changes. Unlike a watch it promises no order and no history.

import type { CentralStore, Interest, Subscription } from "./central-store.ts";
import type { Observed } from "./store.ts";

export async function* subscribe(
  central: CentralStore,
  interest: Interest,
  signal: AbortSignal,
): Subscription {
  if (central.subscribe !== undefined) return yield* central.subscribe(interest, signal);
  const { store, keys } = central;
  const { revision } = await store.range(keys.config, { limit: 1 });
  yield [];
  for await (const observation of store.watch(`${keys.root}/`, revision, signal)) {
    if ("restart" in observation) return;
    const wanted = observation.changes.filter((change) => isWanted(interest, change));
    if (wanted.length > 0) yield wanted.map(({ key }) => key);
  }
}

function isWanted({ keys, prefixes, deletedUnder }: Interest, change: Observed): boolean {
  const isUnder = (prefix: string): boolean => change.key.startsWith(prefix);
  if (keys.includes(change.key) || prefixes.some(isUnder)) return true;
  return !("value" in change) && deletedUnder.some(isUnder);
}
