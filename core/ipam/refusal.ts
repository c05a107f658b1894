// Why a request for pools or addresses is refused: a closed set, each with its words.

export type RefusalReason =
  /** A field's value can never be right. */
  | "invalid"
  /** The request contradicts itself or what it asks of. */
  | "unacceptable"
  | "forbidden"
  | "missing"
  | "exists"
  /** Somebody changed the object since the version that the request names. */
  | "changed"
  /** Something still holds on to it, or lies in its place. */
  | "occupied"
  | "exhausted"
  | "unsupported";

export interface Refusal {
  readonly refused: RefusalReason;
  /** Names the thing, what is wrong with it, and what is still to be had. Never a thing that the caller may not see. */
  readonly message: string;
  /** For example `spec.cidr`. */
  readonly field?: string;
  /** The pool that is exhausted or occupied. */
  readonly pool?: string;
  /** Set if waiting can help: the condition that a pending object shows instead of this refusal. */
  readonly wait?: { readonly reason: string; readonly message: string };
  /** The object names no pool and no usable one matches: it waits even without `waitForPool`. */
  readonly isUnmatched?: true;
}
