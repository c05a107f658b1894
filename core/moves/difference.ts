// What a node does about a moved address on which its pool.json and the store differ.

import type { MoveParty } from "#core/cluster/move.ts";

export interface DifferenceFacts {
  readonly node: string;
  /** The cloud, a running VM or an earlier comparison shows that the address is here. */
  readonly isWitnessed: boolean;
  /** The node that the store names. Undefined in a cloud, which needs no second opinion. */
  readonly named: Pick<MoveParty, "node" | "isOver"> | undefined;
  /** This node's record is in the store, so it can be a party to a move. */
  readonly canAsk: boolean;
  readonly isMoving: boolean;
}

/**
 * - `record`: keeps the address, and corrects the store.
 * - `take`: the same, and the node that the store named must give the address up.
 * - `ask`: gives it up, and gets it back unless that node has it.
 * - `drop`: gives it up.
 */
export type Settlement = "record" | "take" | "ask" | "drop";

export function settleDifference(facts: DifferenceFacts): Settlement {
  const { node, isWitnessed, named, canAsk, isMoving } = facts;
  if (named?.isOver === true || named?.node === node) return "record";
  if (named === undefined || !canAsk) return isWitnessed ? "record" : "drop";
  if (isWitnessed) return "take";
  return isMoving ? "drop" : "ask";
}
