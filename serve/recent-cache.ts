// A cache of bounded size. When it is full, it drops the older half of its entries.

export class RecentCache<Key, Value> {
  readonly #capacity: number;
  #newer = new Map<Key, Value>();
  #older = new Map<Key, Value>();
  #size = 0;

  /** `capacity` is in the unit of the sizes given to {@link set}. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get(key: Key): Value | undefined {
    return this.#newer.get(key) ?? this.#older.get(key);
  }

  set(key: Key, value: Value, size: number): void {
    if (this.#size > this.#capacity / 2) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#size = 0;
    }
    this.#newer.set(key, value);
    this.#size += size;
  }
}
