// What a node does next in a move. A command or a reclaimer takes the other steps: see nextMoveAction in core/cluster/move.ts.

import { type Member, isSame } from "#core/cluster/move.ts";
import { type TypedMove, stepOf } from "./move.ts";

export type NodeAction =
  | "wait"
  /** Deletes the record: the move is over. */
  | "end"
  /** Says whether this node has and needs the address. */
  | "answer-repair"
  /** Records that its pool has the address, or refuses. */
  | "confirm"
  /** Gives up the address and its lease, or refuses. */
  | "release"
  /** Records that it will take the address. From then on the move cannot be turned. */
  | "accept"
  /** The same two where no living node vouches for the address: the node asks the link first, and refuses if it is in use. */
  | "release-if-unused"
  | "accept-if-unused"
  /** Leases and serves the address, and deletes the record. */
  | "arrive";

export interface NodeFacts {
  /** Nobody seems to be at work on the move any more. */
  readonly isLate: boolean;
  /** The node has the address. It counts only in a move from this node to itself. */
  readonly isHere: boolean;
}

export function nextNodeAction(move: TypedMove, own: Member, facts: NodeFacts): NodeAction {
  if (repairsHere(move, own)) return "answer-repair";
  if (stepOf(move) === "releasing")
    return isSame(move.from, own) ? actionOfOldNode(move, facts) : "wait";
  return isSame(move.to, own) ? actionOfNewNode(move) : "wait";
}

/** A move to the node itself brings home an address that lies in its block and is in no node's pool. */
function actionOfOldNode(move: TypedMove, { isLate, isHere }: NodeFacts): NodeAction {
  const isHomeward = isSame(move.from, move.to);
  if (isHomeward && isHere) return "end";
  if (move.state.is === "refused") return isLate ? "end" : "wait";
  if (needsConfirmation(move)) return "confirm";
  return isHomeward ? "release-if-unused" : "release";
}

function actionOfNewNode({ state, evidence }: TypedMove): NodeAction {
  if (state.is === "arriving") return "arrive";
  if (state.is !== "accepting") return "wait";
  return evidence === "dead-node" ? "accept-if-unused" : "accept";
}

/**
 * Once a store has lost an address's key, it names the node of the block, although another node may serve the address. Without a
 * cloud to ask, only an operator may bring such an address home, and only while the store has no lease of it.
 */
function needsConfirmation(move: TypedMove): boolean {
  if (move.evidence === "old-node") return false;
  if (move.kind.is !== "command") return true;
  return !move.isInCloud && (!isSame(move.from, move.to) || move.hasLease);
}

/** An earlier release refuses a repair, and then nothing is left to do. */
function repairsHere(move: TypedMove, own: Member): boolean {
  const { kind, state, from, to } = move;
  if (kind.is !== "repair" || stepOf(move) !== "releasing") return false;
  if (kind.stage === "conflict") return isSame(from, own) || isSame(to, own);
  return state.is !== "refused" && isSame(from, own);
}

/** Whether this node and another one both have the address. It gets no new holder here. */
export const isContested = (move: TypedMove, own: Member): boolean =>
  move.kind.is === "repair" && move.kind.stage !== "asked" && repairsHere(move, own);

/** Whether the node is asked for the address, and has not answered. */
export const isAskedOf = ({ state, from }: TypedMove, own: Member): boolean =>
  state.is === "releasing" && isSame(from, own);

/** Whether the address is on its way to the node. */
export const isComingTo = ({ kind, state, to }: TypedMove, own: Member): boolean =>
  isSame(to, own) && state.is !== "refused" && !(kind.is === "repair" && kind.stage === "taken");

/** Whether the VM of a coming address gets no other one meanwhile. A broker's own fetch has a shorter limit for the old node. */
export const holdsUpVm = ({ kind, state }: TypedMove): boolean =>
  kind.is === "command" || state.is !== "releasing";

/** Whether a restore may have outdated the move: its record is older than the marker, or no living node has released the address. */
export function awaitsRollCall(move: TypedMove, isBeforeMarker: boolean): boolean {
  const { kind, state, evidence, from, to } = move;
  if (state.is === "refused") return false;
  // The old node has yet to confirm the address, unless an operator brings it home.
  const isBroughtHome = kind.is === "command" && isSame(from, to) && !move.isInCloud;
  if (state.is === "releasing" && evidence !== "old-node" && !isBroughtHome) return false;
  if (isBeforeMarker) return true;
  return evidence !== "old-node" && kind.is !== "repair" && !move.isInCloud && !isSame(from, to);
}
