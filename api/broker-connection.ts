// One HTTP request on the broker's socket, and the errors of a broker that is down or hangs.

import type { IncomingMessage } from "node:http";
import { BrokerError, asError } from "#core/errors.ts";
import { remedyOf } from "#core/problems/table.ts";
import { sendRequest } from "#io/http.ts";
import { peerTimeout } from "#io/wait.ts";

/** How long the broker may take for its health check, which precedes every request. */
const ALIVE_LIMIT_MS = 2_000;
/** How long a request may take. */
export const ANSWER_LIMIT_MS = 30_000;

export interface RequestOptions {
  readonly signal?: AbortSignal;
  readonly body?: string;
  /** A status beside 200 whose body is the answer and no error. */
  readonly alsoGood?: number;
  /** Milliseconds for which the broker may stay silent; 0: for ever. */
  readonly patience?: number;
}

/** The broker's process exists, but does not respond. */
export class BrokerHangs extends BrokerError {
  constructor(socketPath: string, waited: number) {
    super("not-ready", `the broker on ${socketPath} has not answered within ${waited / 1_000} s`, {
      hint: remedyOf("not-serving/hangs").next,
    });
  }
}

/** A hanging broker never gets the request, so it cannot carry the request out after the command has failed. */
export async function open(
  socketPath: string,
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<IncomingMessage> {
  await checkHealth(socketPath);
  return send(socketPath, method, path, options);
}

async function checkHealth(socketPath: string): Promise<void> {
  using limit = peerTimeout(ALIVE_LIMIT_MS);
  try {
    (await send(socketPath, "GET", "/healthz", { signal: limit.signal })).resume();
  } catch (thrown) {
    throw limit.signal.aborted ? new BrokerHangs(socketPath, ALIVE_LIMIT_MS) : thrown;
  }
}

function send(
  socketPath: string,
  method: string,
  path: string,
  { signal, body, patience = ANSWER_LIMIT_MS }: RequestOptions,
): Promise<IncomingMessage> {
  const headers = {
    Host: "cocoon-net",
    ...(body !== undefined && { "Content-Type": "application/json" }),
  };
  const silence = { limit: patience, error: () => new BrokerHangs(socketPath, patience) };
  return sendRequest(socketPath, { method, path, headers, signal, body, silence }).catch(
    (cause: unknown) => {
      throw cause instanceof BrokerError ? cause : unreachable(socketPath, asError(cause));
    },
  );
}

function unreachable(socketPath: string, cause: Error): BrokerError {
  const code = "code" in cause ? cause.code : undefined;
  if (code === "EACCES" || code === "EPERM")
    return new BrokerError("permission-denied", `no permission to open the socket ${socketPath}`, {
      hint: "run as root",
      cause,
    });
  if (code === "ENOENT" || code === "ECONNREFUSED") {
    return new BrokerError(
      "not-ready",
      `the broker is not running: ${code === "ENOENT" ? `there is no ${socketPath}` : `no process listens on ${socketPath}`}`,
      {
        hint: "start it with `systemctl enable --now cocoon-net` or `cocoon-net daemon`, or name another socket with --socket",
        cause,
      },
    );
  }
  return new BrokerError(
    "not-ready",
    `the broker on ${socketPath} ended the connection: ${cause.message}`,
    { hint: "see its log: journalctl -u cocoon-net", cause },
  );
}
