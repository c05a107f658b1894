// The last changes of the books, from which every watcher takes its own at its own pace.

import type { Change, Changes, Version } from "#serve/objects.ts";
import { lowest } from "#core/sorted-list.ts";

/** Changes that are kept at least, if they are small; a watcher that is further behind must read all anew. */
export const MAX_CHANGES = 32_768;
/** Of the records that were written: each claim writes its pool's anew, which may be large. */
export const MAX_BYTES = 128 * 1_048_576;

/** What a watcher is told at once, and holds until it has read it. */
const MAX_AT_ONCE = 100;

export class ChangeFeed {
  #changes: Change[] = [];
  /** Of all changes, about: the half that is dropped counts for half. */
  #bytes = 0;
  /** Everything behind this version is kept. */
  #from: Version;
  #isOver = false;
  #waiting: (() => void)[] = [];

  constructor(from: Version) {
    this.#from = from;
  }

  /** In the order of their versions; `bytes` is the size of their records. */
  add(changes: readonly Change[], bytes: number): void {
    for (const change of changes) this.#changes.push(change);
    this.#bytes += bytes;
    // Half at once, so that it costs little.
    if (this.#changes.length > 2 * MAX_CHANGES || this.#bytes > MAX_BYTES) {
      const gone = this.#changes.splice(0, Math.ceil(this.#changes.length / 2));
      this.#from = gone.at(-1)?.version ?? this.#from;
      this.#bytes /= 2;
    }
    this.#wake();
  }

  /** Nobody knows what comes next: whoever watches reads all anew. */
  end(): void {
    this.#isOver = true;
    this.#wake();
  }

  /** Many at once: thousands may watch, and each turn of each of them takes time from all. */
  async *watch(from: Version, signal: AbortSignal): AsyncGenerator<Changes, void> {
    let seen = from;
    const wake = () => this.#wake();
    signal.addEventListener("abort", wake);
    try {
      while (!signal.aborted) {
        if (this.#isOver || seen < this.#from) return yield "expired";
        const place = this.#placeBehind(seen);
        const changes = this.#changes.slice(place, place + MAX_AT_ONCE);
        seen = changes.at(-1)?.version ?? seen;
        if (changes.length === 0) await this.#next();
        else yield changes;
      }
    } finally {
      signal.removeEventListener("abort", wake);
    }
  }

  #next(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #placeBehind(version: Version): number {
    return lowest(this.#changes.length, (at) => (this.#changes[at]?.version ?? 0n) > version);
  }
}
