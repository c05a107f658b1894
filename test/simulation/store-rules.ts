// What must hold for each write to the simulated store.

import { Keys } from "#cluster/keys.ts";
import { readAddress, valueIn } from "#cluster/records.ts";
import type { Observed } from "#cluster/store.ts";
import type { StoreServer } from "./store.ts";

const keys = new Keys();

export function faultInChanges(store: StoreServer, changes: readonly Observed[]) {
  for (const change of changes) {
    if (!("value" in change) || !change.key.startsWith(keys.pool())) continue;
    const node = valueIn(change, readAddress)?.node;
    if (store.get(keys.sessions(node)) === undefined)
      return `${node} wrote ${change.key} when it was no member`;
  }
  return undefined;
}
