// The record of a move that begins, or of one that is under way and gets another aim.

import type { Claim } from "#core/decide/keep-address.ts";
import type { Move } from "./move-record.ts";
import type { SeenAddress, SeenParty } from "./move-view.ts";
import { holderName } from "./orphans.ts";

export function moveBetween(
  { move, home, lease, orphan }: SeenAddress,
  from: SeenParty,
  to: SeenParty,
  { follows, seen, wakes, wakesAs, restarts, unused }: Claim = {},
): Move {
  const begun: Move = move ?? {
    step: "releasing",
    from: memberOf(from),
    to: memberOf(to),
    places: [placeOf(from)],
    home,
    ...(lease === undefined ? {} : { lease }),
    ...(follows && { follows, seen }),
    ...(wakes !== undefined && { wakes, wakesAs }),
    ...(restarts !== undefined && { restarts }),
    ...(unused && { unused }),
    ...(orphan && { orphan: holderName(orphan) }),
    refused: "",
    since: new Date().toISOString(),
  };
  const others = begun.places.filter(({ node }) => node !== to.node);
  // A machine of which nothing is known any more cannot be asked about.
  const places = [...others, placeOf(to)].filter(({ machine }) => machine["platform"]);
  return { ...begun, to: memberOf(to), places };
}

/**
 * Adds the target's machine, which may have been unknown when the move began. The cloud is asked only about the machines of the
 * record. Returns its argument if there is nothing to add.
 */
export function withTarget(move: Move, to: SeenParty): Move {
  const isListed = move.places.some(({ node }) => node === to.node);
  if (isListed || to.machine["platform"] === undefined) return move;
  return { ...move, places: [...move.places, placeOf(to)] };
}

const memberOf = ({ node, epoch }: SeenParty): Move["to"] => ({ node, epoch });
const placeOf = ({ node, epoch, machine }: SeenParty): Move["places"][number] => ({
  node,
  epoch,
  machine: { ...machine },
});
