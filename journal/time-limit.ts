// How long the disk may take for a commit, whatever the commit needs of it.

import { within } from "#io/wait.ts";

export class TimeLimit {
  readonly #milliseconds: number;
  readonly #begun = performance.now();

  constructor(milliseconds: number) {
    this.#milliseconds = milliseconds;
  }

  /** Rejects when the time is up. What the disk does later with the work does not count. */
  hold(work: Promise<void>): Promise<void> {
    const left = this.#milliseconds - (performance.now() - this.#begun);
    // Whole: Node keeps a list for each length of time that timers have.
    return within(Math.ceil(Math.max(0, left)), work, () => {
      throw new Error(`the disk did not answer within ${this.#milliseconds / 1_000} s`);
    });
  }
}
