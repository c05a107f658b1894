// Another node's machine in the cloud: whether it runs, what it has of its node's addresses, and taking that away.

import type { MachineState } from "#core/cluster/reclaim.ts";
import type { Filling } from "#state/interface-addresses.ts";
import type { NodeIdentity } from "#state/provisioning-journal.ts";

/** As the node described itself while it lived. */
export interface RemoteMachine {
  readonly node: string;
  readonly identity: NodeIdentity;
  readonly eniIDs: readonly string[];
  readonly subnetID: string;
  /** GKE: of the secondary range that its addresses are from. */
  readonly rangeName: string;
  /** Its node's ranges in CIDR notation. */
  readonly blocks: readonly string[];
}

/** Both read first, so that they can be repeated after any end. */
export interface RemoteHands {
  /** What is neither known to be off nor gone counts as running. */
  look(machine: RemoteMachine, signal: AbortSignal): Promise<MachineState>;
  take(machine: RemoteMachine, signal: AbortSignal): Promise<void>;
}

export interface RemoteAccess extends RemoteHands {
  /** Puts the ranges on the machine, which nobody else may have. Throws `unsupported` where a cloud cannot. */
  give(machine: RemoteMachine, signal: AbortSignal): Promise<void>;
  /** Volcengine: answers which addresses the interface has then. */
  fill?(machine: RemoteMachine, filling: Filling, signal: AbortSignal): Promise<readonly string[]>;
  /** For whoever takes them over: `look` shows only what still reaches the machine, and `take` leaves it to be attached elsewhere. */
  readonly detaching: RemoteHands;
}
