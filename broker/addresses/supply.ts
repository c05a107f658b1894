// What a node's pool grows by, as the grower asks for it: blocks of the cluster, or the addresses of one interface after the other.

import type { CloudHands, FillingHands } from "#cluster/reclaim/cloud-hands.ts";

export interface SuppliedBlock {
  /** CIDR notation, or the interface's ID. */
  readonly name: string;
  /** Addresses that it can give. */
  readonly size: number;
  /** Those of them that are leased, offered or resting. */
  readonly taken: number;
}

/** For one look. The signal aborts when the node stops, or when what it has may not be its own any more. */
export interface Work {
  readonly hands: CloudHands & FillingHands;
  readonly signal: AbortSignal;
}

/** Blocks go by their names. Whatever is cut off can be begun again. */
export interface Supply {
  /** Aborts when this node may no longer take or give back anything. */
  readonly ended: AbortSignal;
  /** Those that give addresses beside the first, in the order in which they are used up. */
  blocks(): readonly SuppliedBlock[];
  /** Brings every block to where it was going. */
  resume(work: Work): Promise<void>;
  /** So many more, or fewer; answers which. Throws why there is none. */
  take(count: number, work: Work): Promise<readonly string[]>;
  /** Answers which are gone: one of which somebody has just got an address stays. */
  giveBack(names: readonly string[], work: Work): Promise<readonly string[]>;
}
