// A list that stays in order while hundred thousands come and go: in chunks, so that no change moves more than one of them.

/** Values of a chunk before it is halved. */
const MAX_CHUNK = 512;

/** Below zero: `one` stands before `other`. */
export type Compare<Key> = (one: Key, other: Key) => number;

/** Each value stands at its key, which is part of it; no two are equal. */
export class SortedList<Key, Value extends Key> {
  readonly #compare: Compare<Key>;
  /** None is empty but the only one. */
  readonly #chunks: Value[][] = [[]];

  constructor(compare: Compare<Key>) {
    this.#compare = compare;
  }

  find(key: Key): Value | undefined {
    const { chunk } = this.#chunkFor(key);
    const value = chunk[this.#placeIn(chunk, key)];
    return value !== undefined && this.#compare(value, key) === 0 ? value : undefined;
  }

  /** In the place of the one with the same key, which it returns. */
  put(value: Value): Value | undefined {
    const { chunk, at } = this.#chunkFor(value);
    const place = this.#placeIn(chunk, value);
    const before = chunk[place];
    if (before !== undefined && this.#compare(before, value) === 0) {
      chunk[place] = value;
      return before;
    }
    chunk.splice(place, 0, value);
    if (chunk.length > MAX_CHUNK) this.#chunks.splice(at + 1, 0, chunk.splice(MAX_CHUNK / 2));
    return undefined;
  }

  /** Returns the removed value. */
  delete(key: Key): Value | undefined {
    const { chunk, at } = this.#chunkFor(key);
    const place = this.#placeIn(chunk, key);
    const value = chunk[place];
    if (value === undefined || this.#compare(value, key) !== 0) return undefined;
    chunk.splice(place, 1);
    if (chunk.length === 0 && this.#chunks.length > 1) this.#chunks.splice(at, 1);
    return value;
  }

  /** Those at the key and behind it, as long as nothing changes. */
  *from(key: Key): Generator<Value, void> {
    const { chunk, at } = this.#chunkFor(key);
    yield* chunk.slice(this.#placeIn(chunk, key));
    for (let next = at + 1; next < this.#chunks.length; next++) yield* this.#chunks[next] ?? [];
  }

  toArray(): readonly Value[] {
    // Several times as fast as flat().
    return new Array<Value>().concat(...this.#chunks);
  }

  /** The last chunk that begins at the key or before it; the first one for what stands before all. */
  #chunkFor(key: Key): { readonly chunk: Value[]; readonly at: number } {
    const behind = lowest(this.#chunks.length, (index) => {
      const first = this.#chunks[index]?.[0];
      return first !== undefined && this.#compare(first, key) > 0;
    });
    const at = Math.max(0, behind - 1);
    return { chunk: this.#chunks[at] ?? [], at };
  }

  #placeIn(chunk: readonly Value[], key: Key): number {
    return lowest(chunk.length, (index) => {
      const value = chunk[index];
      return value !== undefined && this.#compare(value, key) >= 0;
    });
  }
}

/** The first index for which it holds, as it does for all behind; `count` when for none. */
export function lowest(count: number, holds: (index: number) => boolean): number {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
