// What a request ends with when it does not do what it asked for: Kubernetes' Status object.

import { type BrokerError, toBrokerError } from "#core/errors.ts";
import type { Refusal, RefusalReason } from "#core/ipam/refusal.ts";

/** One thing that is wrong with a request's body. */
export interface Cause {
  readonly reason?: string;
  readonly message: string;
  readonly field?: string;
}

/** The object that the status is about. */
export interface About {
  readonly name?: string;
  readonly group?: string;
  /** The resource's plural, as Kubernetes has it here. */
  readonly kind?: string;
  readonly uid?: string;
  readonly causes?: readonly Cause[];
  readonly retryAfterSeconds?: number;
}

/** Thrown from any depth, and answered in one place. */
export class StatusError extends Error {
  readonly code: number;
  readonly reason: string;
  readonly about: About;

  constructor(code: number, reason: string, message: string, about: About = {}) {
    // It is an answer: nobody looks at where it was made, which takes longer to find out than a refusal to plan.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    this.name = "StatusError";
    this.code = code;
    this.reason = reason;
    this.about = about;
  }
}

/** A conflict that a retry cannot resolve, unlike a lost race. */
export class LastingConflict extends StatusError {
  constructor(message: string, about: About = {}) {
    super(409, "Conflict", message, about);
  }

  /** For server-side apply, where kubectl answers every Conflict by recommending --force-conflicts. */
  asInvalid(): StatusError {
    const { message, about } = this;
    const field = about.causes?.[0]?.field ?? "spec";
    const causes = [{ reason: "FieldValueDuplicate", message, field }];
    return new StatusError(422, "Invalid", message, { ...about, causes });
  }
}

export const badRequest = (message: string, causes?: readonly Cause[]): StatusError =>
  new StatusError(400, "BadRequest", message, causes === undefined ? {} : { causes });

export const notFound = (about: About): StatusError =>
  new StatusError(
    404,
    "NotFound",
    about.name === undefined
      ? "the server could not find the requested resource"
      : `${objectText(about)} not found`,
    about,
  );

const objectText = ({ kind, group, name }: About): string => `${kind}.${group} "${name}"`;

export const forbidden = (message: string, about: About = {}): StatusError =>
  new StatusError(403, "Forbidden", message, about);

export const expired = (message: string): StatusError => new StatusError(410, "Expired", message);

const refusals: Record<RefusalReason, readonly [code: number, reason: string]> = {
  invalid: [422, "Invalid"],
  unacceptable: [400, "BadRequest"],
  forbidden: [403, "Forbidden"],
  missing: [404, "NotFound"],
  exists: [409, "AlreadyExists"],
  changed: [409, "Conflict"],
  occupied: [409, "Conflict"],
  exhausted: [507, "InsufficientStorage"],
  unsupported: [405, "MethodNotAllowed"],
};

export function statusOfRefusal(refusal: Refusal, about: About): StatusError {
  const [code, reason] = refusals[refusal.refused];
  const { field, pool } = refusal;
  // Clients know this sentence.
  const message =
    refusal.refused === "exists" ? `${objectText(about)} already exists` : refusal.message;
  const details = {
    ...about,
    // Clients look here for the pool that has no room.
    ...(refusal.refused === "exhausted" && pool !== undefined
      ? { name: pool, kind: "ippools" }
      : {}),
    ...(field === undefined ? {} : { causes: [{ reason: "FieldValueInvalid", message, field }] }),
  };
  return refusal.refused === "occupied"
    ? new LastingConflict(message, details)
    : new StatusError(code, reason, message, details);
}

/** How long a client should wait that came at a bad time. */
const RETRY_SECONDS = 1;

/** `project`: the caller's. Where the store lies, and what it says, is not for tenants. */
export function statusOfThrown(thrown: unknown, project: string | undefined): StatusError {
  if (thrown instanceof StatusError) return thrown;
  const error = toBrokerError(thrown);
  const [code, reason, words] = troubles[error.code] ?? unforeseen;
  // What nobody foresaw may hold anything, other people's data too.
  const message =
    error.code === "internal" || project !== undefined
      ? words
      : [error.message, error.hint].filter((part) => part !== "").join("; ");
  return new StatusError(
    code,
    reason,
    message,
    code === 429 || code === 503 ? { retryAfterSeconds: RETRY_SECONDS } : {},
  );
}

type Trouble = readonly [code: number, reason: string, words: string];
const unforeseen: Trouble = [
  500,
  "InternalError",
  "the server failed at this request; its log says more",
];
const away: Trouble = [
  503,
  "ServiceUnavailable",
  "a service that the server needs is unavailable; nothing was changed: try again later",
];
const troubles: Partial<Record<BrokerError["code"], Trouble>> = {
  "store-unavailable": away,
  "store-refused": away,
  "not-ready": away,
  overloaded: [
    429,
    "TooManyRequests",
    "the server's write queue has reached its limit: try again later",
  ],
  "outcome-unknown": [
    504,
    "Timeout",
    "the server's store gave no answer: repeat the request with the same X-Request-Id to get its result",
  ],
};

export const statusBody = ({ code, reason, message, about }: StatusError): object => ({
  kind: "Status",
  apiVersion: "v1",
  metadata: {},
  status: "Failure",
  message,
  reason,
  ...(Object.keys(about).length === 0 ? {} : { details: about }),
  code,
});

export const success = (about: About): object => ({
  kind: "Status",
  apiVersion: "v1",
  metadata: {},
  status: "Success",
  details: about,
});
