// `guards/setups/<node>/<part>`: what a replacement needs beside the node's blocks and leases. One JSON text, cut into parts.

import * as z from "zod/mini";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Keys } from "#cluster/keys.ts";
import { readAs } from "#cluster/records.ts";
import type { KeyChange } from "#cluster/store.ts";

/** Room for several thousand reservations. */
export const MAX_PARTS = 12;

const schema = z.object({
  epoch: z.number(),
  choices: z.record(z.string(), z.unknown()),
  settings: z.record(z.string(), z.unknown()),
  files: z.record(z.string(), z.string()),
  /** Its reservations and VM records. */
  records: z.array(z.unknown()),
  /** How many addresses of its first subnet it had; absent for all. */
  subnetSize: z.optional(z.number()),
  /** Which those were: the first and last address of each run, as numbers. */
  subnetRuns: z.optional(z.array(z.tuple([z.uint32(), z.uint32()]))),
  /** The blocks of pool.json. */
  blocks: z.array(z.looseObject({ subnet: z.string() })),
});
export type StoredSetup = z.infer<typeof schema>;

const named = z.union([
  z.object({ holder: z.object({ kind: z.string(), name: z.string() }) }),
  z.object({ name: z.string() }),
  z.object({ removed: z.string() }),
]);

/**
 * Releases up to 0.3.0 would take over a node and open its restricted VMs. They refuse this entry among the drop ranges.
 * A machine with drop ranges of its own prints it as a warning.
 */
const POLICY_GUARD = "the node's VMs have policies, which this release would open: upgrade first";

type Choices = StoredSetup["choices"];

/** For a node that uses policies. */
export const withPolicyGuard = (choices: Choices): Choices => ({
  ...choices,
  dropCIDRs: [choices["dropCIDRs"] ?? [], POLICY_GUARD].flat(),
});

function withoutPolicyGuard(choices: Choices): Choices {
  const ranges = choices["dropCIDRs"];
  if (!Array.isArray(ranges)) return choices;
  return { ...choices, dropCIDRs: ranges.filter((range) => range !== POLICY_GUARD) };
}

const partKeys = (keys: Keys, node: string): readonly string[] =>
  Array.from({ length: MAX_PARTS }, (_, part) => keys.setup(node, part));

/** Without texts, deletes all parts. */
export const setupChanges = (
  keys: Keys,
  node: string,
  texts: readonly string[] = [],
): readonly KeyChange[] =>
  partKeys(keys, node).map((key, part) => (texts[part] ? { key, value: texts[part] } : { key }));

/** Of two records with one name, the later one counts. */
export function nameOfRecord(record: Exclude<z.infer<typeof named>, { removed: string }>): string {
  return "holder" in record
    ? `${record.holder.kind} ${record.holder.name}`
    : `record ${record.name}`;
}

/** Undefined where the node wrote none, as an older release, or where it is invalid. */
export async function readSetup(
  { store, keys }: CentralStore,
  node: string,
): Promise<StoredSetup | undefined> {
  const parts = await store.get(partKeys(keys, node));
  const read = readAs(schema, parts.map((part) => part?.value ?? "").join(""));
  if (!("value" in read)) return undefined;
  const records = new Map<string, unknown>();
  for (const record of read.value.records) {
    const { data } = z.safeParse(named, record);
    if (data === undefined) continue;
    if ("removed" in data) records.delete(data.removed);
    else records.set(nameOfRecord(data), record);
  }
  const choices = withoutPolicyGuard(read.value.choices);
  return { ...read.value, choices, records: [...records.values()] };
}
