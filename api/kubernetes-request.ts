// One GET request to the Kubernetes API server, whose answer is a JSON value or a stream of them.

import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import { type Readable, pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { BrokerError, asError } from "#core/errors.ts";
import { type Millis, MINUTE, SECOND, backoff } from "#core/time.ts";
import { sendRequest } from "#io/http.ts";

export interface KubernetesAccess {
  readonly url: string;
  /** The folder of `token` and `ca.crt`. */
  readonly credentials: string;
}

/** A page of Nodes is far smaller. */
const MAX_LINE_LENGTH = 32 * 2 ** 20;
const [FIRST_RETRY, LONGEST_RETRY] = [SECOND, 15 * SECOND];
/** An attempt that reaches no server costs it nothing, and the Node may have been deleted meanwhile. */
const LONGEST_RECONNECT = 4 * SECOND;
const MAX_RETRY_AFTER = 10 * MINUTE;
/** Until the answer begins. The kernel alone would repeat a lost SYN after ever longer waits. */
const FIRST_BYTE = 10 * SECOND;
/** A watch is silent for most of its minute. After this time, TCP probes show within 10 s that its connection is dead. */
const KEEPALIVE = 5 * SECOND;

export class ApiFailure extends BrokerError {
  /** The HTTP status, if the server refused the request. */
  status: number | undefined;
  /** The wait that the server asked for. */
  retryAfter: Millis = 0;

  constructor(url: string, reason: string, hint: string) {
    super("system-failure", `cannot read the Nodes from ${url}: ${reason}`, { hint });
  }
}

/** The wait after a failure that followed `earlier` others. Its random part keeps a cluster's nodes from asking together. */
export function retryDelay(failure: unknown, earlier: number): Millis {
  const wasAnswered = failure instanceof ApiFailure && failure.status !== undefined;
  const longest = wasAnswered ? LONGEST_RETRY : LONGEST_RECONNECT;
  const grown = backoff(FIRST_RETRY, longest, earlier);
  const asked = failure instanceof ApiFailure ? failure.retryAfter : 0;
  return Math.max(asked, grown) + Math.random() * Math.max(asked / 4, grown);
}

/** Yields each line's value. `silence` is the longest time without a byte. `accepted` is called when the answer begins. */
export async function* getJsonLines(
  { url, credentials }: KubernetesAccess,
  path: string,
  silence: Millis,
  signal: AbortSignal,
  accepted?: () => void,
): AsyncGenerator {
  let response: IncomingMessage | undefined;
  try {
    // The kubelet rotates the token.
    const token = (await readFile(join(credentials, "token"), "utf8")).trim();
    const ca = await readFile(join(credentials, "ca.crt"));
    const headers = {
      authorization: `Bearer ${token}`,
      accept: "application/json",
      "accept-encoding": "gzip",
    };
    const error = (): Error =>
      new Error(`no answer for ${(response ? silence : FIRST_BYTE) / 1_000} s`);
    const options = { ca, headers, signal, agent: false, silence: { limit: FIRST_BYTE, error } };
    response = await sendRequest(url + path, options);
    if (response.statusCode !== 200)
      throw refusal(url, response.statusCode, response.headers["retry-after"]);
    response.socket.setTimeout(silence).setKeepAlive(true, KEEPALIVE);
    accepted?.();
    // The loop below receives the pipeline's error.
    const body: Readable =
      response.headers["content-encoding"] === "gzip"
        ? pipeline(response, createGunzip(), () => {})
        : response;
    let rest = "";
    for await (const part of body.setEncoding("utf8")) {
      const [first = "", ...others] = String(part).split("\n");
      const lines = [rest + first, ...others];
      rest = lines.pop() ?? "";
      if (rest.length > MAX_LINE_LENGTH) throw new Error("the answer is too long");
      for (const line of lines) if (line !== "") yield JSON.parse(line);
    }
    if (rest !== "") yield JSON.parse(rest);
  } catch (thrown) {
    signal.throwIfAborted();
    if (thrown instanceof BrokerError) throw thrown;
    throw new ApiFailure(
      url,
      asError(thrown).message,
      "check the API server and this node's kube-proxy",
    );
  } finally {
    response?.destroy();
  }
}

/** `retryAfter` is a number of seconds or an HTTP date. */
export function refusal(url: string, status: number | undefined, retryAfter = ""): ApiFailure {
  const failure = new ApiFailure(
    url,
    `HTTP status ${status}`,
    status === 401 || status === 403
      ? "the pod's service account must be allowed to list and watch nodes: apply the manifests again"
      : "check the API server",
  );
  const asked = /^\d+$/.test(retryAfter)
    ? Number(retryAfter) * SECOND
    : Date.parse(retryAfter) - Date.now();
  failure.status = status;
  if (asked > 0) failure.retryAfter = Math.min(asked, MAX_RETRY_AFTER);
  return failure;
}
