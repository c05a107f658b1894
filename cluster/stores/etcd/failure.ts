// What a failed call to etcd means: to ask again, to log in anew, or to give up.

import { type ServiceError, status } from "@grpc/grpc-js";
import { BrokerError } from "#core/errors.ts";

/** Of these nobody knows whether the call was carried out; another member, or the same one later, may answer. */
const PASSING: readonly status[] = [
  status.ABORTED,
  status.CANCELLED,
  status.DEADLINE_EXCEEDED,
  status.INTERNAL,
  status.UNAVAILABLE,
  status.UNKNOWN,
];
/** etcd's words where its code alone says too little. */
const BUSY = "too many requests";
const OLD_TOKEN = /invalid auth token|revision of auth store is old/;
const LEARNER = "not supported for learner";
const NO_LOGIN = "authentication is not enabled";
const DENIED = "permission denied";
const NO_LEASE = "requested lease not found";
/** grpc-js' words for a call that waited for a connection until its end. */
const NEVER_SENT =
  /^Name resolution failed|^Channel closed before call started|No connection established|Waiting for LB pick|waiting for (?:name resolution|metadata filters)/;

const HINTS: Partial<Record<status, string>> = {
  [status.PERMISSION_DENIED]:
    "use a user whose role has readwrite on the store's prefix, without a slash at its end (docs/reference/store.md)",
  [status.RESOURCE_EXHAUSTED]:
    "compact and defragment etcd or raise its quota, then run: etcdctl alarm disarm",
  [status.INVALID_ARGUMENT]: "check user= and password-file= of the store's address",
};

export const isBusy = (thrown: unknown): boolean =>
  isServiceError(thrown) && thrown.details.includes(BUSY);
export const isPassing = (error: ServiceError): boolean =>
  (PASSING.includes(error.code) && !isDenied(error)) ||
  isBusy(error) ||
  error.details.includes(LEARNER);
export const wasSent = ({ code, details }: ServiceError): boolean =>
  PASSING.includes(code) && !NEVER_SENT.test(details) && !details.includes(LEARNER);
export const isLate = (thrown: unknown): boolean =>
  isServiceError(thrown) && thrown.code === status.DEADLINE_EXCEEDED;
export const needsLogin = ({ code, details }: ServiceError): boolean =>
  code === status.UNAUTHENTICATED || OLD_TOKEN.test(details);
export const knowsNoLogin = ({ details }: ServiceError): boolean => details.includes(NO_LOGIN);
/** Of a revision that is forgotten, or not there yet. */
export const isOutOfRange = (cause: unknown): boolean =>
  isServiceError(cause) && cause.code === status.OUT_OF_RANGE;
export const isDenied = (cause: unknown): boolean =>
  isServiceError(cause) &&
  (cause.code === status.PERMISSION_DENIED || cause.details.includes(DENIED));
export const isWithoutLease = (cause: unknown): boolean =>
  isServiceError(cause) && cause.details.includes(NO_LEASE);

export const isServiceError = (thrown: unknown): thrown is ServiceError =>
  thrown instanceof Error && "code" in thrown && "details" in thrown;

/** For an answer that another try would not change. */
export const refusal = (error: ServiceError): BrokerError =>
  new BrokerError("store-refused", `etcd refused: ${error.details}`, {
    hint: HINTS[error.code] ?? "see etcd's log",
    cause: error,
  });
