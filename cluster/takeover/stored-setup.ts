// `guards/setups/<node>/<part>`: what a replacement needs beside the node's blocks and leases. One JSON text, cut into parts.

import * as z from "zod/mini";
import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Keys } from "#cluster/keys.ts";
import { readAs } from "#cluster/records.ts";
import { type KeyChange, MAX_VALUE } from "#cluster/store.ts";

/** Room for several thousand reservations. */
const MAX_PARTS = 12;

const schema = z.object({
  epoch: z.number(),
  choices: z.record(z.string(), z.unknown()),
  settings: z.record(z.string(), z.unknown()),
  files: z.record(z.string(), z.string()),
  /** Its reservations. */
  records: z.array(z.unknown()),
  /** How many addresses of its first subnet it had; absent for all. */
  subnetSize: z.optional(z.number()),
  /** Which those were: the first and last address of each run, as numbers. */
  subnetRuns: z.optional(z.array(z.tuple([z.uint32(), z.uint32()]))),
  /** The blocks of pool.json. */
  blocks: z.array(z.looseObject({ subnet: z.string() })),
});
export type StoredSetup = z.infer<typeof schema>;

const partKeys = (keys: Keys, node: string): readonly string[] =>
  Array.from({ length: MAX_PARTS }, (_, part) => keys.setup(node, part));

/** Without a text, deletes all parts. The text must be ASCII. Throws `unsupported` for one that is too long. */
export function setupChanges(keys: Keys, node: string, text = ""): readonly KeyChange[] {
  if (text.length > MAX_PARTS * MAX_VALUE)
    throw new BrokerError("unsupported", "its reservations do not fit into the store", {
      hint: "keep a backup of this node with cocoon-net backup",
    });
  return partKeys(keys, node).map((key, part) => {
    const value = text.slice(part * MAX_VALUE, (part + 1) * MAX_VALUE);
    return value === "" ? { key } : { key, value };
  });
}

export const setupText = (setup: StoredSetup): string =>
  JSON.stringify(setup).replaceAll(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

/** Undefined where the node wrote none, as an older release, or where it is invalid. */
export async function readSetup(
  { store, keys }: CentralStore,
  node: string,
): Promise<StoredSetup | undefined> {
  const parts = await store.get(partKeys(keys, node));
  const read = readAs(schema, parts.map((part) => part?.value ?? "").join(""));
  return "value" in read ? read.value : undefined;
}
