// How a call to a cloud failed and what that means: one class of faults, read off a table that each cloud has.

import { BrokerError, type ErrorCode } from "#core/errors.ts";

/**
 * - `throttled`: too many calls; nothing was applied.
 * - `uncertain`: no answer that can be understood; a change may have been applied or not.
 * - `processing`: an earlier request with this client token is still running.
 * - `busy`: the thing is in the middle of another change.
 * - `stale`: somebody else has changed it since it was read.
 * - `gone`: it does not exist (or not yet, just after it was made).
 * - `elsewhere`: it belongs to another instance.
 * - `in-use`: something has it, or is still in it.
 * - `limit`: a limit, a quota, or no free address.
 * - `denied`, `credentials`: the caller may not, or is not known.
 * - `token-reused`: this client token was used for another request.
 * - `refused`: everything else that calling again will not change.
 */
export type FaultKind = keyof typeof codes;

const codes = {
  throttled: "cloud-unavailable",
  uncertain: "cloud-unavailable",
  processing: "cloud-unavailable",
  busy: "cloud-unavailable",
  stale: "cloud-conflict",
  gone: "cloud-conflict",
  elsewhere: "cloud-conflict",
  "in-use": "cloud-conflict",
  limit: "cloud-limit",
  denied: "cloud-denied",
  credentials: "cloud-denied",
  "token-reused": "cloud-conflict",
  refused: "cloud-conflict",
} as const satisfies Record<string, ErrorCode>;

/** What is said of a failed call; holds nothing of the credentials but where they came from. */
export interface Refusal {
  /** The API's name of the call: `instances.get`, `vpc:CreateSubnet`. */
  readonly call: string;
  readonly region?: string;
  /** HTTP status; 0: no whole answer came. */
  readonly status: number;
  /** The API's own code; empty when there was no answer that can be understood. */
  readonly reason: string;
  readonly message: string;
  readonly requestId?: string;
  /** Where the credentials came from. */
  readonly source?: string;
  /** Milliseconds that the cloud asked to wait. */
  readonly after?: number | undefined;
  readonly cause?: unknown;
}

export interface FaultRow {
  readonly kind: FaultKind;
  /** Of the HTTP status; absent: any. */
  readonly status?: RegExp;
  /** Found in the code with the message behind it; absent: any. */
  readonly words?: RegExp;
  /** The next step. */
  readonly hint: string | ((refusal: Refusal) => string);
}

/** The first row that matches counts; the last one matches everything. */
export type FaultTable = readonly [...FaultRow[], Pick<FaultRow, "kind" | "hint">];

/** A call that failed, with the next step. */
export class CallFault extends BrokerError {
  readonly kind: FaultKind;
  readonly reason: string;
  readonly after: number | undefined;
  /** Whether it is certain that nothing was applied; false also when an earlier try of the call had no clear answer. */
  definite: boolean;

  constructor(table: FaultTable, refusal: Refusal) {
    const { call, region, status, reason, message, requestId = "", after, cause } = refusal;
    const { kind, hint } = rowOf(table, refusal);
    const place = region === undefined ? "" : ` in ${region}`;
    const what = reason === "" ? message : `${reason}: ${message}`;
    super(codes[kind], `${call}${place}: ${what}${status >= 400 ? ` (HTTP ${status})` : ""}`, {
      details: requestId === "" ? "" : `request ${requestId}`,
      hint: typeof hint === "string" ? hint : hint(refusal),
      cause,
    });
    this.name = "CallFault";
    this.kind = kind;
    this.reason = reason;
    this.after = after;
    this.definite = kind !== "uncertain" && kind !== "processing" && kind !== "token-reused";
  }
}

function rowOf(table: FaultTable, { status, reason, message }: Refusal): FaultRow {
  const said = `${reason} ${message}`;
  const found = table.find(
    (row: FaultRow) =>
      row.status?.test(String(status)) !== false && row.words?.test(said) !== false,
  );
  if (found === undefined)
    throw new RangeError("the last row of a table of faults matches everything");
  return found;
}

export const isFault = (thrown: unknown, ...wanted: readonly FaultKind[]): thrown is CallFault =>
  thrown instanceof CallFault && wanted.includes(thrown.kind);

export const isDefinite = (thrown: unknown): boolean =>
  thrown instanceof CallFault && thrown.definite;
