// An opened store with what its address says, and what opens it.

import type { Keys } from "./keys.ts";
import type { StoreUsage } from "./store-usage.ts";
import type { Store, StoreSurroundings } from "./store.ts";
import type { Finding } from "#core/problems/finding.ts";

export interface CentralStore {
  readonly store: Store;
  readonly keys: Keys;
  /** `HOST:PORT` of each server that its address names; empty for a folder of this machine. */
  readonly servers: readonly string[];
  /** A session outlives its length by this factor; 1 when absent. */
  readonly sessionMargin?: number;
  /** What the backend alone can find out about its server; absent where there is none. */
  readonly inspect?: () => Promise<readonly Finding[]>;
  /** Throws `store-refused` if the server is known to lose data. Existing clusters are not asked. */
  readonly refuseUnfit?: () => Promise<void>;
  /** Throws if the store has lost changes that this connection has seen. Such a connection refuses every write. */
  readonly requireIntact?: () => Promise<void>;
  /** How full the server is; undefined where it has no limit. */
  readonly usage?: () => Promise<StoreUsage | undefined>;
  /** Filters changes on the server, for `subscribe`. Absent where the client filters. */
  readonly subscribe?: (interest: Interest, signal: AbortSignal) => Subscription;
}

/** The changes that a subscriber wants. */
export interface Interest {
  readonly keys: readonly string[];
  readonly prefixes: readonly string[];
  /** Prefixes under which only deletions matter. */
  readonly deletedUnder: readonly string[];
}

/** Yields an empty list once it is in force, then the keys that change. Ends or throws when it may have missed a change. */
export type Subscription = AsyncIterable<readonly string[]>;

export type Backend = (address: string, surroundings: StoreSurroundings) => Promise<CentralStore>;
