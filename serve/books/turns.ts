// Whoever is nearer to the store wins every race for a busy pool. A server that has lost often asks the others to wait for a moment.

import type { CentralStore } from "#cluster/central-store.ts";
import { settle } from "#cluster/settle.ts";
import type { Revision } from "#cluster/store.ts";
import type { Millis } from "#core/time.ts";
import { within } from "#io/wait.ts";
import type { Follower } from "./follower.ts";

/** Changed by whoever asks. */
const TURN = "guards/turn";
const LOST_OFTEN = 5;
/** Time for a server on another continent; the others go on as soon as it has made its change. */
const LONGEST_TURN: Millis = 500;

export class Turns {
  readonly #central: CentralStore;
  readonly #follower: Follower;
  #lost = 0;
  /** The last time that somebody asked and we know of. */
  #asked: Revision;

  constructor(central: CentralStore, follower: Follower) {
    this.#central = central;
    this.#follower = follower;
    this.#asked = follower.view.revision;
  }

  won(): void {
    this.#lost = 0;
  }

  async lost(): Promise<void> {
    this.#lost++;
    if (this.#lost % LOST_OFTEN > 0) return;
    const { store, keys } = this.#central;
    const outcome = await settle(store, [], [{ key: `${keys.root}/${TURN}`, value: "{}" }]);
    if (!outcome.made) return;
    this.#asked = outcome.revision;
    await this.#follower.seen(outcome.revision);
  }

  /** Waits if another server has asked for it since the last time. */
  async wait(): Promise<void> {
    const { view } = this.#follower;
    const asked = view.revisionAt(TURN) ?? 0n;
    if (asked <= this.#asked) return;
    this.#asked = asked;
    await within(LONGEST_TURN, this.#follower.seen(view.revision + 1n), () => undefined);
  }
}
