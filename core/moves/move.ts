// A move of one address: why it happens, and how far it has come. cluster/moves/move-codec.ts reads these from the stored record.

import type { Mac } from "#core/address/address.ts";
import type { Member, MoveStep } from "#core/cluster/move.ts";

/** Why the address moves. */
export type MoveKind =
  /** An operator's word, which needs no proof. An address also returns this way from a node that was forgotten. */
  | { readonly is: "command" }
  /** A VM with this MAC has appeared on the new node. */
  | { readonly is: "follow"; readonly mac: Mac }
  /** The host says that a VM of this name starts on the new node. */
  | { readonly is: "wake"; readonly name: string }
  /** The runtime attaches the Cocoon VM of this ID on the new node. */
  | { readonly is: "restart"; readonly id: string }
  /** Its node returns the unused address to its block. */
  | { readonly is: "return" }
  /** The store named the old node, and the new node's pool had the address. */
  | { readonly is: "repair"; readonly stage: RepairStage };

/**
 * `asked`: the new node has given the address up, and gets it back unless the old node has it. `taken`: the new node has corrected
 * the store, and the old node must give it up. `conflict`: both use it.
 */
export type RepairStage = "asked" | "taken" | "conflict";

export type MoveState =
  | { readonly is: MoveStep }
  | { readonly is: "refused"; readonly at: MoveStep; readonly why: string };

/** Who says that the old node had the address: that node itself, the store's copy of a dead node's lease, or only the store's block. */
export type Evidence = "old-node" | "dead-node" | "store";

export interface TypedMove {
  readonly kind: MoveKind;
  readonly state: MoveState;
  readonly evidence: Evidence;
  readonly from: Member;
  readonly to: Member;
  /** A cloud moves the address between the machines. */
  readonly isInCloud: boolean;
  /** A lease comes with the address. */
  readonly hasLease: boolean;
}

export const stepOf = ({ state }: TypedMove): MoveStep =>
  state.is === "refused" ? state.at : state.is;
