// What went wrong with a command, as the port's errors: whether it was done decides how callers go on.

import { ClientClosedError, ClientOfflineError, ErrorReply } from "redis";
import { BrokerError, asError } from "#core/errors.ts";
import { remedyOf } from "#core/problems/table.ts";

/** First words of replies by which Redis says that it did nothing now, and may do it later. */
const LATER = [
  "LOADING",
  "BUSY",
  "MASTERDOWN",
  "NOREPLICAS",
  "CLUSTERDOWN",
  "TRYAGAIN",
  /** A master that was asked to wait became a replica. */
  "UNBLOCKED",
];
/** First words of replies that stay until somebody changes the server, and what that is. */
const REMEDIES: Readonly<Record<string, string>> = {
  NOPERM: "give its user the rights to the store's keys",
  NOAUTH: "give --store a user and a password file",
  WRONGPASS: "correct the user or the password that --store names",
  OOM: "raise its maxmemory, or free some",
  MISCONF: "check its disk and its log",
  READONLY: "name the master in --store, not a replica",
};

const OF_REDIS_CLUSTER = /^(MOVED|ASK|CLUSTERDOWN Hash slot not served)\b|in cluster mode/;

/** The fault of a command that was to go to that server. */
export function faultOf(thrown: unknown, server: string): BrokerError {
  if (thrown instanceof BrokerError) return thrown;
  // A host with several addresses fails with a list of errors, which has no message of its own.
  const { message } = asError(thrown instanceof AggregateError ? thrown.errors[0] : thrown);
  if (thrown instanceof ErrorReply) {
    if (message.includes("unknown command"))
      return refused(
        `Redis at ${server} is too old: ${message}`,
        "install Redis 7 or newer",
        thrown,
      );
    if (OF_REDIS_CLUSTER.test(message))
      return refused(
        `Redis at ${server} is part of a Redis Cluster, which is not supported: ${message}`,
        remedyOf("mode").next,
        thrown,
      );
    const [word = ""] = message.split(" ", 1);
    if (LATER.includes(word)) return unavailable(server, message, thrown);
    return refused(
      `Redis at ${server} refused: ${message}`,
      REMEDIES[word] ?? "see its log",
      thrown,
    );
  }
  const isUnsent =
    thrown instanceof ClientOfflineError ||
    thrown instanceof ClientClosedError ||
    message === "The queue is full";
  if (isUnsent) return unavailable(server, message, thrown);
  return new BrokerError("outcome-unknown", `Redis at ${server} gave no answer: ${message}`, {
    cause: thrown,
    hint: "repeat the command; it detects whether the change was made",
  });
}

export const unavailable = (server: string, why: string, cause?: unknown): BrokerError =>
  new BrokerError("store-unavailable", `Redis at ${server} does not serve: ${why}`, {
    cause,
    hint: "check the server and the network path to it",
  });

export const refused = (what: string, hint: string, cause?: unknown): BrokerError =>
  new BrokerError("store-refused", what, { hint, cause });
