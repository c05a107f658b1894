// A map with a limit. It drops the entry that was set longest ago.

export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #limit: number;

  constructor(limit: number) {
    super();
    this.#limit = limit;
  }

  /** The entry becomes the last one, so a loop over the map must not set its keys. */
  override set(key: Key, value: Value): this {
    this.delete(key);
    super.set(key, value);
    if (this.size > this.#limit) for (const oldest of this.keys().take(1)) this.delete(oldest);
    return this;
  }
}
