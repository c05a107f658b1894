// Keys with their texts, in the order of the keys' bytes.

import type { Entry, PageOptions } from "#cluster/store.ts";
import { SortedList } from "#core/sorted-list.ts";
import { PackedValues, type Slot } from "./packed-values.ts";

type Stored = Slot & Omit<Entry, "value">;

export class Entries {
  readonly #values = new PackedValues();
  readonly #entries = new SortedList<Pick<Entry, "key">, Stored>((one, other) =>
    compareBytes(one.key, other.key),
  );

  constructor(entries: readonly Entry[]) {
    // In key order, so that a range read decompresses each block once.
    for (const entry of entries.toSorted((one, other) => compareBytes(one.key, other.key)))
      this.put(entry);
  }

  get(key: string): Entry | undefined {
    const stored = this.#entries.find({ key });
    return stored && this.#entryOf(stored);
  }

  put({ key, value, revision }: Entry): void {
    const stored = { key, revision, data: "", index: 0 };
    this.#forget(this.#entries.put(stored));
    this.#values.write(stored, value);
  }

  delete(key: string): void {
    this.#forget(this.#entries.delete({ key }));
  }

  #forget(stored: Stored | undefined): void {
    if (stored !== undefined) this.#values.forget(stored);
  }

  #entryOf(stored: Stored): Entry {
    return { key: stored.key, value: this.#values.read(stored), revision: stored.revision };
  }

  page(prefix: string, { limit, after = "" }: PageOptions) {
    const entries: Entry[] = [];
    const key = compareBytes(after, prefix) < 0 ? prefix : after;
    for (const entry of this.#entries.from({ key })) {
      if (!entry.key.startsWith(prefix)) break;
      if (entry.key === after) continue;
      if (entries.length === limit) return { entries, more: true };
      entries.push(this.#entryOf(entry));
    }
    return { entries, more: false };
  }
}

const SURROGATES = 0xd800;
const BEHIND_SURROGATES = 0xe000;

/** As Buffer.compare of the UTF-8 of both. A plain `<` puts characters of two units before some of one unit. */
export function compareBytes(one: string, other: string): number {
  const length = Math.min(one.length, other.length);
  for (let index = 0; index < length; index++) {
    const unit = one.charCodeAt(index);
    const against = other.charCodeAt(index);
    if (unit !== against) return rank(unit) - rank(against);
  }
  return one.length - other.length;
}

const rank = (unit: number): number =>
  unit >= SURROGATES && unit < BEHIND_SURROGATES ? unit + 0x1_0000 : unit;
