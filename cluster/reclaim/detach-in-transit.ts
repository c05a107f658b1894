// A dead node's addresses that are in the middle of a move. The cloud may still have them on another machine.

import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { singleOn } from "#cluster/moves/cloud-part.ts";
import type { KnownMove } from "#cluster/moves/read-moves.ts";
import type { CloudHands } from "./cloud-hands.ts";

/** Must resolve before the node's blocks are freed. Throws `cloud-…` errors, and `stale-call` where a move went on meanwhile. */
export async function detachInTransit(
  { store }: CentralStore,
  hands: Pick<CloudHands, "look" | "take">,
  moves: readonly KnownMove[],
  signal: AbortSignal,
): Promise<void> {
  for (const { ip, entry, move } of moves)
    for (const place of move.places) {
      const machine = singleOn(ip, place);
      const isAttached = async (): Promise<boolean> =>
        (await hands.look(machine, signal)).holds.length > 0;
      if (!(await isAttached())) continue;
      const [now] = await store.get([entry.key]);
      if (now?.revision !== entry.revision)
        throw new BrokerError("stale-call", `the move of ${ip} went on meanwhile`, AGAIN);
      await hands.take(machine, signal);
      if (await isAttached())
        throw new BrokerError(
          "cloud-unavailable",
          `${ip} is still attached to ${place.node}, so nothing was freed`,
          AGAIN,
        );
    }
}

const AGAIN = { hint: "run the same command again" };
