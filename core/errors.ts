// The closed set of errors: every failure that leaves the product carries one of these codes (docs/reference/errors.md).

export const errorCodes = [
  "invalid-config",
  "invalid-request",
  "invalid-network",
  "unsupported-version",
  "pool-exhausted",
  "address-unavailable",
  "duplicate-attachment",
  "stale-call",
  "attachment-unknown",
  "check-failed",
  "commit-failed",
  "route-failed",
  "not-ready",
  "no-pool",
  "overloaded",
  "already-running",
  "foreign-bridge",
  "permission-denied",
  "unknown-lease",
  "unknown-object",
  "object-in-use",
  "not-confirmed",
  "node-replaced",
  "node-given-up",
  "unsupported-platform",
  "unsupported",
  "cloud-unavailable",
  "cloud-denied",
  "cloud-limit",
  "cloud-conflict",
  "provisioning-unfinished",
  "store-unavailable",
  "store-refused",
  "outcome-unknown",
  "system-failure",
  "internal",
] as const;
export type ErrorCode = (typeof errorCodes)[number];

/** The one error class. `message` says what happened to which thing and why; `hint` the next step. */
export class BrokerError extends Error {
  readonly code: ErrorCode;
  readonly details: string;
  readonly hint: string;

  constructor(
    code: ErrorCode,
    message: string,
    options: { details?: string; hint?: string; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = "BrokerError";
    this.code = code;
    this.details = options.details ?? "";
    this.hint = options.hint ?? "";
  }
}

/** Any thrown thing as a BrokerError; what is not one becomes `internal` with its message kept. */
export function toBrokerError(thrown: unknown): BrokerError {
  if (thrown instanceof BrokerError) return thrown;
  return new BrokerError("internal", asError(thrown).message, { cause: thrown });
}

/** What happened and the next step, where the error has one. */
export function inWords(thrown: unknown): string {
  const { message, hint } = toBrokerError(thrown);
  return hint === "" ? message : `${message}; ${hint}`;
}

/** Any thrown thing as an Error, for whoever only passes on what it says. */
export const asError = (thrown: unknown): Error =>
  thrown instanceof Error ? thrown : new Error(String(thrown));

/** The code of an error of Node's, for example `ENOENT`; empty for anything else. */
export const codeOf = (thrown: unknown): string =>
  thrown instanceof Error && "code" in thrown ? String(thrown.code) : "";

export const hasCode = (thrown: unknown, ...codes: readonly string[]): boolean =>
  codes.includes(codeOf(thrown));

/** For `catch`: a file that is missing gives undefined, and any other failure is thrown again. */
export function unlessMissing(thrown: unknown): undefined {
  if (!hasCode(thrown, "ENOENT")) throw thrown;
}

/** Undefined where `read` throws. For facts that may be absent for any reason, such as those of a process that can end. */
export function orUndefined<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
