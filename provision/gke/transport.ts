// One HTTP call to Compute Engine at a time: authorised, bounded in time and size, repeated while that helps, counted.

import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import { readAnswer } from "#io/http.ts";
import { inOneLine, retryAfterOf } from "#provision/answer.ts";
import { reasonOf } from "#provision/errors.ts";
import { type CallFault, isFault } from "#provision/fault.ts";
import { repeatCall } from "#provision/repeat-call.ts";
import type { RetryLimits, Timing } from "#provision/retry.ts";
import { TokenBucket } from "#provision/token-bucket.ts";
import type { Credentials } from "./credentials.ts";
import { gkeFault, noAnswer } from "./faults.ts";

const DEFAULT_ENDPOINT = "https://compute.googleapis.com/compute/v1/";
/** A page of 200 instances with 150 alias ranges each has about 3 MiB. */
const MAX_BODY_BYTES = 8 * 1_024 * 1_024;
const MINUTE = 60_000;
/** The rate quota is per minute and project: nodes that wait for the next one do not all come in its first second. */
const RATE_SPREAD = 10_000;

/** Of one process: the project's quota of 25 a second is shared by all its nodes, and those that want addresses now come first. */
const PACE = { perSecond: 15, burst: 60 };

/** Long enough to sleep through some minutes of used-up rate quota; other failures end after about a minute. */
export const callLimits: RetryLimits = {
  calls: 12,
  callDeadline: 30_000,
  budget: 600_000,
  firstPause: 500,
  longestPause: 8_000,
};

export interface ApiRequest {
  /** The API's name of the call; goes into messages and counts. */
  readonly name: string;
  readonly method: "GET" | "POST" | "PATCH";
  /** Below the API's version. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  /** Sent as it is: an empty list stays an empty list. */
  readonly body?: unknown;
}

export interface TransportOptions {
  /** As CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE; with or without the version's path. */
  readonly endpoint: string | undefined;
  readonly credentials: () => Promise<Credentials>;
  readonly timing: Timing;
  readonly limits: RetryLimits;
  /** Adds one to the number of calls of this name. */
  readonly count: (name: string) => void;
}

const reasons = z.optional(z.array(z.object({ reason: z.optional(z.string()) })));
const errorSchema = z.object({
  error: z.object({ message: z.optional(z.string()), errors: reasons, details: reasons }),
});

export class Transport {
  readonly #options: TransportOptions;
  readonly #base: URL;
  readonly #bucket: TokenBucket;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.#base = endpointUrl(options.endpoint);
    this.#bucket = new TokenBucket(PACE, options.timing);
  }

  /** The answer's JSON. Throws a CallFault once repeating is over. */
  async call(request: ApiRequest, signal: AbortSignal): Promise<unknown> {
    const { limits, timing, credentials } = this.#options;
    const { client } = await credentials();
    const before = client.credentials.access_token;
    const answer = await repeatCall({
      limits,
      timing,
      signal,
      passing: ["uncertain", "busy"],
      once: async (limited) => {
        await this.#bucket.take(limited);
        return this.#once(client, request, limited);
      },
      throttled: () => this.#bucket.slowDown(),
      late: (message) => noAnswer(request.name, message),
      // A token that was revoked before its time is asked for anew; another call may have done so.
      renew: () => {
        if (client.credentials.access_token === before) client.credentials = {};
        return true;
      },
    });
    this.#bucket.recover();
    return answer;
  }

  async #once(
    client: Credentials["client"],
    { name, method, path, query = {}, body }: ApiRequest,
    signal: AbortSignal,
  ): Promise<unknown> {
    this.#options.count(name);
    const url = new URL(path, this.#base);
    for (const [key, value] of Object.entries(query)) url.searchParams.set(key, value);
    try {
      const { status, headers, data } = await client.request<AsyncIterable<Uint8Array>>({
        url,
        method,
        headers: { "content-type": "application/json", accept: "application/json" },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
        responseType: "stream",
        validateStatus: () => true,
        retry: false,
        redirect: "error",
        signal,
      });
      const json = parseJson(await readAnswer(data, MAX_BODY_BYTES));
      if (status >= 300) throw this.#refusal(name, status, json, headers.get("retry-after"));
      if (json === undefined) throw noAnswer(name, "the answer is not JSON");
      return json;
    } catch (thrown) {
      throw isOfNetwork(thrown) ? noAnswer(name, inOneLine(networkWords(thrown)), thrown) : thrown;
    }
  }

  #refusal(call: string, status: number, json: unknown, retryAfter: string | null): CallFault {
    const { data } = errorSchema.safeParse(json);
    const { message = "a malformed answer", errors = [], details = [] } = data?.error ?? {};
    const reason = [...errors, ...details].flatMap((one) => one.reason ?? []).join(" ");
    const refusal = { call, status, reason: inOneLine(reason), message: inOneLine(message) };
    const fault = gkeFault({ ...refusal, after: retryAfterOf(retryAfter) });
    if (fault.after !== undefined || !isFault(fault, "throttled")) return fault;
    const { timing } = this.#options;
    const nextMinute = MINUTE - (timing.now() % MINUTE) + timing.random() * RATE_SPREAD;
    return gkeFault({ ...refusal, after: nextMinute });
  }
}

function endpointUrl(endpoint: string | undefined): URL {
  if (endpoint === undefined || endpoint === "") return new URL(DEFAULT_ENDPOINT);
  const url = new URL(endpoint);
  const bare = url.pathname === "/";
  return new URL(bare ? "/compute/v1/" : `${url.pathname.replace(/\/+$/, "")}/`, url);
}

/** What the socket said; a failure of ours or of the metadata server's is none. */
const isOfNetwork = (thrown: unknown): thrown is Error =>
  thrown instanceof Error &&
  thrown.name !== "BrokerError" &&
  thrown.name !== "CallFault" &&
  (/^(GaxiosError|FetchError)$/.test(thrown.name) ||
    thrown instanceof TypeError ||
    thrown instanceof RangeError ||
    "code" in thrown);

/** `fetch` says why in its error's cause. */
function networkWords({ message, cause }: Error): string {
  if (!(cause instanceof Error)) return message;
  return `${"code" in cause ? `${String(cause.code)} ` : ""}${reasonOf(cause)}`;
}
