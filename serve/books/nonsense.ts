// Entries that somebody wrote by hand and that nobody can read. What they may hold stays taken: whatever would have to guess is refused.

import * as z from "zod/mini";
import type { Revision } from "#cluster/store.ts";
import type { Change, Identity } from "#core/ipam/identity.ts";
import type { Refusal } from "#core/ipam/refusal.ts";
import { parseJson } from "#core/parse-json.ts";

export interface NonsenseEntry {
  readonly identity: Identity;
  readonly revision: Revision;
  readonly fault: string;
  /** The pool of which it has addresses; empty: of none; undefined: nobody can tell. */
  readonly from: string | undefined;
}

/** By their keys behind the root. */
export type Nonsense = ReadonlyMap<string, NonsenseEntry>;

const traces = z.looseObject({
  from: z.optional(z.string()),
  spec: z.optional(z.looseObject({ parentPoolRef: z.optional(z.unknown()) })),
});

/** {@link NonsenseEntry.from}, as far as the text shows it. */
export function poolNamedIn({ kind }: Identity, text: string): string | undefined {
  if (kind !== "allocations" && kind !== "pools") return "";
  const { data } = z.safeParse(traces, parseJson(text));
  if (data === undefined) return undefined;
  return data.from ?? (kind === "pools" && data.spec?.parentPoolRef === undefined ? "" : undefined);
}

/** Why these changes cannot be made as long as those entries stand there; `isThere`: whether something has the key already. */
export function doubtOf(
  nonsense: Nonsense,
  changes: ReadonlyMap<string, Change>,
  movesPools: boolean,
  isThere: (key: string) => boolean,
): Refusal | undefined {
  if (nonsense.size === 0) return undefined;
  /** Those that give something, that move, or that go. */
  const pools = new Set<string>();
  for (const [key, { kind, object, from }] of changes)
    if (!isThere(key)) {
      if (from !== undefined) pools.add(from);
    } else if (kind === "pools" && (movesPools || object === undefined)) pools.add(key);
  for (const [key, { identity, from }] of nonsense) {
    const isHolding = from === undefined ? pools.size > 0 : pools.has(from);
    const isPlaced = identity.kind === "pools" || identity.kind === "vips";
    if (changes.has(key) || isHolding || (movesPools && isPlaced))
      return {
        refused: "occupied",
        message: `the store's entry ${key} is invalid and may hold addresses: an operator must correct or delete it`,
      };
  }
  return undefined;
}
