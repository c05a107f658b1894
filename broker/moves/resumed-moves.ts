// A move that is older than the node's registration may have come back with a backup. It waits until the running nodes have been asked.

import type { Ip } from "#core/address/address.ts";
import { awaitsRollCall } from "#core/moves/next-action.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { typedMove } from "#cluster/moves/move-codec.ts";
import type { KnownMove } from "#cluster/moves/read-moves.ts";
import type { Member } from "#cluster/registration.ts";
import { type Question, askWitnesses, hasAnswers } from "#cluster/witnesses.ts";

/** No call waits for the answers, because the loop that calls it also gives this node's answer. */
export class ResumedMoves {
  /** The registration that has asked. */
  #askedIn: Member["fence"] | undefined;
  #open: Question | undefined;

  /** Call it before the moves and the marker are read, which the answers may change. */
  async readAnswers(central: CentralStore, { fence }: Member): Promise<void> {
    if (this.#open === undefined) return;
    if (this.#askedIn !== fence || (await hasAnswers(central, this.#open))) this.#open = undefined;
  }

  async awaitingAnswers(
    central: CentralStore,
    { fence }: Member,
    owned: readonly KnownMove[],
  ): Promise<readonly Ip[]> {
    const older = owned.filter(
      ({ entry, move }) =>
        typeof fence.is === "bigint" &&
        entry.revision < fence.is &&
        awaitsRollCall(typedMove(move), true),
    );
    if (older.length > 0 && this.#askedIn !== fence)
      [this.#open, this.#askedIn] = [await askWitnesses(central), fence];
    return this.#open === undefined ? [] : older.map(({ ip }) => ip);
  }
}
