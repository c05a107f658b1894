// The outside world on one page: what the broker needs of it, in the words of the domain.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import type { RouteChange } from "#core/decide/effects.ts";
import type { Attachment } from "#core/ledger/lease.ts";
import type { Change, LedgerRecord } from "#core/ledger/record.ts";
import type { Millis } from "./time.ts";

/**
 * The durable store of every address's owner.
 * - `load` may be called once, before any commit. `missing`: there was no ledger; `sound`: all of it; `torn`: all of it, unless
 *   a commit that was acknowledged last looks like one that was cut short; `damaged`: there was one that cannot be trusted (it
 *   has been put aside under `aside`, and `records` holds what could be read); `restored`: a copy was taken in, which knows
 *   nothing of what happened since it was made.
 * - `commit` makes all changes or none, in order. When it resolves they survive the death of process and machine
 *   (`relaxed` durability: of the process at once, of the machine within 100 ms). When it rejects, none was made, and the
 *   next one tries again; only a process that dies before that may find it made. Without changes it says whether the store
 *   can be written.
 */
export interface LedgerStore extends AsyncDisposable {
  load(): Promise<LoadedLedger>;
  commit(changes: readonly Change[]): Promise<void>;
}
export interface LoadedLedger {
  readonly condition: "missing" | "sound" | "torn" | "damaged" | "restored";
  readonly records: readonly LedgerRecord[];
  /** What is wrong with it; and where the one before it was put. */
  readonly detail?: string;
  readonly aside?: string;
}

export interface HostRoute {
  readonly ip: Ip;
  /** The permanent neighbour that stands beside the route, if any. */
  readonly mac?: Mac;
  /** The route or neighbour of only one of the address and its IPv6 twin is right. */
  readonly isPartial?: true;
}

/** Something of another owner in the kernel that stands on one address. */
export interface Stranger {
  readonly ip: Ip;
  readonly kind: "route" | "neighbour" | "address";
}

/**
 * Host routes of our protocol number on our bridge.
 * - `list` reads the kernel (dumps interrupted by a change are repeated).
 * - `strangers` tells what of other owners the last `list` saw on single addresses. Theirs is never replaced or removed: to add
 *   a route there fails.
 * - `stands` asks for one address.
 * - `apply` makes all changes and resolves when the kernel acknowledged each; adding what stands and deleting what is
 *   gone succeed. It answers for each change, in order, `undefined` or what the kernel said. Calls take effect in the order in
 *   which they are made, also those that do not wait for one another.
 * - `leave` lets the kernel keep the permanent neighbours from now on, as if each had just answered: whoever serves the node next
 *   may give an address to another holder.
 */
export interface RouteTable {
  list(): Promise<readonly HostRoute[]>;
  strangers(): readonly Stranger[];
  /** Whether the address has its route now, without reading the whole table. */
  stands(ip: Ip): Promise<boolean>;
  apply(changes: readonly RouteChange[]): Promise<readonly (Error | undefined)[]>;
  leave(): Promise<void>;
}

export type NamespaceState = "present" | "unlinked" | "absent";

/** What shows on the machine itself that addresses are in use. */
export interface Evidence {
  /**
   * Whether the container's namespace still exists under its recorded identity. `unlinked`: it does, but no link of the
   * node leads into it, so that it may be another one with the same inode.
   */
  attachment(attachment: Attachment): Promise<NamespaceState>;
  /**
   * Every address seen in use: kernel routes of ours, neighbours on the bridge, namespaces of processes. Whoever counts
   * namespaces alone says so, and is spared the reading of large tables. `answering`: neighbours by when they answered
   * last; those `about` are asked to answer, so that a later scan knows.
   */
  scan(only?: "namespace" | "answering", about?: ReadonlySet<Ip>): Promise<readonly Sighting[]>;
}

/** An address that was seen in use. */
export interface Sighting {
  readonly ip: Ip;
  readonly mac?: Mac;
  readonly evidence: string;
  /** {@link NamespaceSighting} */
  readonly offBridge?: string;
  /** Milliseconds since a neighbour answered last; absent: it does now. */
  readonly age?: Millis;
}

/** An address that a process has in a network namespace of its own. */
export interface NamespaceSighting {
  readonly ip: Ip;
  /** One name for all addresses of a namespace. */
  readonly namespace: string;
  /** The namespace's inode, when no port of our bridge leads into it; absent where the kernel cannot tell. */
  readonly offBridge?: string;
}

/** The kernel's state beside the routes, for a comparison with the ledger. */
export interface Inspection {
  /** Permanent neighbours on the bridge. */
  neighbours(): Promise<readonly { readonly ip: Ip; readonly mac: Mac }[]>;
  /** Addresses that processes have. */
  inside(): Promise<readonly NamespaceSighting[]>;
}

export interface Clock {
  now(): Millis;
  /** CLOCK_BOOTTIME in milliseconds: never steps back. */
  boottime(): Millis;
}

/** leases.json, readable by the Go version. */
export interface Mirror {
  /** What the file holds now; undefined when there is none. Throws when it cannot be read. */
  read(): Promise<FoundMirror | undefined>;
  /** SHA-256 of what `write` would write. */
  digest(entries: readonly MirrorEntry[]): string | Promise<string>;
  /** Replaces the file atomically (fsync of file and folder) and answers with the digest of what was written. */
  write(entries: readonly MirrorEntry[]): Promise<string>;
}
export interface FoundMirror {
  /** The file. */
  readonly path: string;
  readonly entries: readonly MirrorEntry[];
  /** SHA-256. */
  readonly digest: string;
  /** Rows were left out: what is not among the entries may well be in the file. */
  readonly damaged?: boolean;
}
export interface MirrorEntry {
  readonly mac: Mac;
  readonly ip: Ip;
  readonly expiry: Millis;
}

/** A VM that is about to get its first address on this node. */
export interface Arrival {
  readonly mac?: Mac | undefined;
  /** From the host or the operator, and only for the VM's first interface. */
  readonly name?: string | undefined;
  /** `vm attach` asks, so the MAC comes from the host and is on no port yet. */
  readonly isAttaching?: true;
  /** Set for a Cocoon VM that is attached by CNI. */
  readonly attached?: { readonly id: string; readonly requested?: Ip | undefined };
}

/** The addresses that VMs have on other nodes. */
export interface Elsewhere {
  /** Resolves when the VM should wait no longer. Undefined where it has no address to wait for. */
  bring(vm: Arrival): Promise<void> | undefined;
  /** Whether another node holds the reservation of some name. */
  awaitsNames(): boolean;
}

/** What the other machines on the node's link say that they have. A machine that is off, or on another link, says nothing. */
export interface LinkWitness {
  /** A machine that has all these addresses on its own interfaces. */
  holderOf(ips: readonly Ip[]): Promise<Mac | undefined>;
  /** Those of the addresses that have moved to another node and are leased there. */
  hosted(
    blocks: readonly { readonly gateway: Ip; readonly addresses: () => IteratorObject<Ip> }[],
  ): Promise<ReadonlySet<Ip>>;
  /** Takes a second where nobody answers. */
  answersPing?(ip: Ip): Promise<boolean>;
  /** Addresses move across routers, which ARP does not pass. */
  readonly crossesRouters?: boolean;
}

/** Whether another machine serves the block. */
export type IsServed = (block: Prefix) => Promise<boolean>;
