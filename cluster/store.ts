// The central store as everything above it sees it: keys with revisions, changed together or not at all. Every backend keeps the
// same promises, which test/contract/central-store.ts holds each of them to.

import type { BrokerError } from "#core/errors.ts";
import type { Clock } from "#core/ports.ts";
import type { Millis } from "#core/time.ts";

/** Grows with every change of the store, and is never given twice. */
export type Revision = bigint;

/** Operations of one transaction: etcd takes 128, and a backend needs a few of its own. */
export const MAX_OPERATIONS = 100;
/** Entries of one page, and keys of one {@link Store.get}. */
export const MAX_PAGE = 1_000;
/** Bytes of a key, and of a value. */
export const MAX_KEY = 512;
export const MAX_VALUE = 65_536;
/** Bytes of all values that one transaction puts: etcd takes requests of 1.5 MiB, keys and frame included. */
export const MAX_TRANSACTION = 1_048_576;

/** A key with the text that it has, and the revision of the change that gave it this text. */
export interface Entry {
  readonly key: string;
  readonly value: string;
  readonly revision: Revision;
}

export interface Page {
  /** In the order of their keys' bytes. */
  readonly entries: readonly Entry[];
  /**
   * Of the store when this page was read. Pages are of different moments; whoever applies to them every change behind the first
   * one's revision has what is there.
   */
  readonly revision: Revision;
  /** Whether others stand behind the last one. */
  readonly more: boolean;
}

export interface PageOptions {
  /** At most {@link MAX_PAGE}. */
  readonly limit: number;
  /** Begin behind this key. */
  readonly after?: string;
}

/** What a key must be like for the transaction to be made. */
export interface Condition {
  readonly key: string;
  /** The revision that it has; or that it is there, or not. */
  readonly is: Revision | "present" | "absent";
  /**
   * The key's value at that revision. A restored etcd can give the same revision to another value, so its backend compares both.
   * The other backends detect such a store themselves.
   */
  readonly value?: string;
}

/** Puts the key, or deletes it where there is no value. With a session the key goes when the session ends. */
export interface KeyChange {
  readonly key: string;
  readonly value?: string;
  readonly session?: Session;
}

export interface Transaction {
  /** A random name for this one alone. Whoever got no answer asks again with the same transaction. */
  readonly id: string;
  readonly conditions: readonly Condition[];
  readonly changes: readonly KeyChange[];
}

/** `seen` holds what each condition's key had, in their order. */
export type Outcome =
  | { readonly made: true; readonly revision: Revision }
  | { readonly made: false; readonly seen: readonly (Entry | undefined)[] };

/** An entry that was put, or the key of one that is gone. */
export type Observed = Entry | { readonly key: string; readonly revision: Revision };

/** Changes of one revision or of several, whole revisions each; or that some are forgotten, and all must be read anew. */
export type Observation =
  | { readonly changes: readonly Observed[]; readonly revision: Revision }
  | { readonly restart: true };

/** That this process lives, as the store sees it. */
export interface Session {
  /** Names it towards the store. */
  readonly id: string;
  /** On our clock of the time since boot: until then the store holds the session for certain. Once it is closed, until that moment. */
  deadline(): Millis;
  /** Aborts once the store has ended it, or must be taken to have. */
  readonly ended: AbortSignal;
  /** Ends it now, its keys with it. */
  close(): Promise<void>;
}

/** What a backend is opened with besides its address. */
export interface StoreSurroundings {
  readonly clock: Pick<Clock, "boottime">;
  /** Told of what goes wrong behind watches and sessions, which try again by themselves. */
  readonly trouble: (error: BrokerError) => void;
}

/**
 * Errors are BrokerErrors: `store-unavailable` (nothing was changed), `outcome-unknown` (a transaction that may or may not have
 * been made), `store-refused` (rights, space, or a store whose revisions went back: nobody may write to it).
 *
 * - Reads MUST see every transaction that was answered before they began, whoever made it.
 * - `transaction` MUST make all changes or none, at one revision, and only if all conditions hold then. Each key MUST occur in one
 *   change at most, and there MUST be at most {@link MAX_OPERATIONS} conditions and as many changes, within the
 *   sizes above; else it throws `internal`.
 * - A transaction that is repeated with the same id within ten minutes MUST NOT be made twice: it MUST be answered as it was made.
 * - `watch` MUST bring each change of a key that begins with `prefix`, behind the revision `from`, exactly once and in order, over
 *   any break of the connection; where it cannot it MUST say `restart` and end. It ends when `signal` aborts.
 * - `session` MUST outlive `seconds` without a word from us, and MUST end within three times that once we are silent. It is kept
 *   alive by the store's own means until it is closed, and at least every `renewWithin`.
 */
export interface Store extends AsyncDisposable {
  get(keys: readonly string[]): Promise<readonly (Entry | undefined)[]>;
  range(prefix: string, options: PageOptions): Promise<Page>;
  transaction(transaction: Transaction): Promise<Outcome>;
  watch(prefix: string, from: Revision, signal: AbortSignal): AsyncIterable<Observation>;
  session(seconds: number, renewWithin?: Millis): Promise<Session>;
}
