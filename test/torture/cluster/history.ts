// What happened in the tortured cluster, in one list that only grows. Its rules are in rules.ts.

import type { Ip, Mac } from "#core/address/address.ts";
import type { LeaseAnswer, StatusAnswer } from "#api/contract.ts";
import type { Entry } from "#cluster/store.ts";

/** A machine's life: made anew it is another one. */
export type MachineName = string;

export interface Books {
  readonly node: string;
  readonly machine: MachineName;
  readonly pool: StatusAnswer["pool"];
  /** CIDR notation: what is this node's in the store, and what its cloud sends to it. */
  readonly blocks: readonly string[];
  readonly ranges: readonly string[];
  readonly leases: readonly LeaseAnswer[];
}

export type Deed =
  /** A change of the store: it was made before it was seen. `era`: a store that was put back or emptied begins anew. */
  | {
      readonly kind: "stored";
      readonly era: number;
      readonly key: string;
      readonly value: string | undefined;
      readonly revision: bigint;
    }
  /** Whatever has a later revision was made after `begun`. */
  | {
      readonly kind: "read";
      readonly era: number;
      readonly begun: number;
      readonly revision: bigint;
    }
  /** What the cloud has of a machine from now on. */
  | {
      readonly kind: "cloud";
      readonly machine: MachineName;
      readonly instance: string;
      readonly state: "running" | "stopped" | "gone";
      readonly holds: readonly string[];
    }
  /** The cloud was asked about an instance. */
  | { readonly kind: "looked"; readonly instance: string }
  /** The cloud refused to give a machine what another one has. */
  | { readonly kind: "clash"; readonly what: string }
  /** A guest heard an offer or an acknowledgement of what it had asked for at `asked`. */
  | {
      readonly kind: "offer" | "ack";
      readonly machine: MachineName;
      readonly mac: Mac;
      readonly ip: Ip;
      readonly asked: number;
      /** It had no address there, for certain. */
      readonly isNew: boolean;
      readonly seconds: number;
    }
  /** A guest gave its address back, or left the machine with it. */
  | {
      readonly kind: "released";
      readonly machine: MachineName;
      readonly mac: Mac;
      readonly ip: Ip;
    }
  /** A machine began to be a node's. */
  | {
      readonly kind: "machine";
      readonly machine: MachineName;
      readonly node: string;
      /** It got what the one before had. */
      readonly isHeir: boolean;
    }
  /** The rig itself edited the store in this revision, as a careless operator would. */
  | { readonly kind: "edited"; readonly era: number; readonly revision: bigint }
  | { readonly kind: "nemesis"; readonly what: string }
  /** All was mended, and nothing is on its way: what the store has, and what the nodes have. */
  | {
      readonly kind: "peace";
      readonly era: number;
      /** Of the store when the list was read. */
      readonly revision: bigint;
      readonly fresh: readonly Entry[];
      readonly books: readonly Books[];
    };

/** `at`: milliseconds of the rig's monotonic clock. */
export type Event = Deed & { readonly at: number };

export class History {
  readonly events: Event[] = [];
  /** The newest moment that was given: no two events share one. */
  #last = 0;

  now(): number {
    return performance.now();
  }

  note(deed: Deed): void {
    this.#last = Math.max(this.now(), this.#last);
    this.events.push({ ...deed, at: this.#last });
  }
}
