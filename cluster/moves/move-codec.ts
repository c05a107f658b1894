// Between a move's stored record, which every release reads, and its types. A change keeps all other fields, also unknown ones.

import type { Evidence, MoveKind, MoveState, TypedMove } from "#core/moves/move.ts";
import type { Move } from "./move-record.ts";

export function typedMove(record: Move): TypedMove {
  const { step, refused, from, to } = record;
  return {
    kind: kindOf(record),
    state: refused === "" ? { is: step } : { is: "refused", at: step, why: refused },
    evidence: evidenceOf(record),
    from,
    to,
    isInCloud: record.places.length > 0,
    hasLease: record.lease !== undefined,
  };
}

/** A repair's record also claims the address for an empty name, so that an earlier release refuses it. */
function kindOf({ repair, follows, wakes, restarts, unused }: Move): MoveKind {
  if (repair !== undefined) return { is: "repair", stage: repair };
  if (follows !== undefined) return { is: "follow", mac: follows };
  if (wakes !== undefined) return { is: "wake", name: wakes };
  if (restarts !== undefined) return { is: "restart", id: restarts };
  return unused === undefined ? { is: "command" } : { is: "return" };
}

function evidenceOf({ held, orphan }: Move): Evidence {
  if (held === true) return "old-node";
  return orphan === undefined ? "store" : "dead-node";
}

export const withState = (record: Move, state: MoveState): Move =>
  state.is === "refused"
    ? { ...record, step: state.at, refused: state.why }
    : { ...record, step: state.is, refused: "" };

/** The old node has confirmed that its pool has the address. */
export const confirmed = (record: Move): Move => ({ ...record, held: true });
