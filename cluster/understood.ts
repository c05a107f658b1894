// An entry that must make sense before anything is decided by it.

import { BrokerError } from "#core/errors.ts";
import type { Keys } from "./keys.ts";
import type { Read } from "./records.ts";
import type { Entry } from "./store.ts";

/** Throws `store-refused` for what stands there and makes no sense: to write over it might take something from somebody. */
export function understood<Value>(
  keys: Keys,
  entry: Entry | undefined,
  read: (text: string) => Read<Value>,
): Value | undefined {
  if (entry === undefined) return undefined;
  const found = read(entry.value);
  if ("value" in found) return found.value;
  throw new BrokerError("store-refused", `${keys.shown(entry.key)} is invalid: ${found.fault}`, {
    hint: "correct or delete the entry (docs/reference/store.md lists the keys)",
  });
}
