// Calls Volcengine's API: paced, each with its deadline, repeated within bounds, answers parsed, errors classed.

import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import { inOneLine } from "#provision/answer.ts";
import { repeatCall } from "#provision/repeat-call.ts";
import type { RetryLimits, Timing } from "#provision/retry.ts";
import { TokenBucket } from "#provision/token-bucket.ts";
import type { CredentialSource } from "./credentials.ts";
import { volcengineFault } from "./faults.ts";
import type { Answer, Send, ServiceName } from "./transport.ts";

/** Throttled calls go on for long: a hundred nodes that boot at once share one account's rate. */
export const CALL_LIMITS: RetryLimits = {
  calls: 4,
  callDeadline: 15_000,
  budget: 30 * 60_000,
  firstPause: 500,
  longestPause: 20_000,
};
/** The published pace of the vendor's own network plugin; per-action limits are not published. */
const READ_PACE = { perSecond: 4, burst: 7 };
const WRITE_PACE = { perSecond: 2, burst: 3 };

/** A parameter; lists become `Key.1`, `Key.2` and so on, what is undefined is left out. */
export type Value = string | number | boolean | undefined | readonly Value[] | Parameters;
export interface Parameters {
  readonly [key: string]: Value;
}

/** An action of the API. */
export interface Action<Result> {
  readonly service: ServiceName;
  readonly name: string;
  readonly result: z.ZodMiniType<Result>;
  /** `token`: repeating it with the same client token is harmless; `bare`: it takes none. */
  readonly changes: false | "token" | "bare";
}

export interface ApiOptions {
  readonly send: Send;
  readonly region: string;
  readonly credentials: CredentialSource;
  readonly timing: Timing;
  readonly limits: RetryLimits;
  /** Requests sent, by action: counted here. */
  readonly calls: Map<string, number>;
}

/** What messages say of every call. */
interface About {
  readonly call: string;
  readonly region: string;
  readonly source: string;
}

const text = z._default(z.string(), "");
const envelope = z.object({
  ResponseMetadata: z.object({
    RequestId: text,
    Error: z.optional(z.nullable(z.object({ Code: text, Message: text }))),
  }),
  Result: z.optional(z.unknown()),
});

export class Api {
  readonly region: string;
  readonly timing: Timing;
  readonly #options: ApiOptions;
  readonly #reads: TokenBucket;
  readonly #writes: TokenBucket;

  constructor(options: ApiOptions) {
    this.#options = options;
    this.region = options.region;
    this.timing = options.timing;
    this.#reads = new TokenBucket(READ_PACE, options.timing);
    this.#writes = new TokenBucket(WRITE_PACE, options.timing);
  }

  /**
   * Throws a CallFault. A change that takes no client token is not repeated when its answer was lost (`uncertain`):
   * the caller looks first.
   */
  async call<Result>(
    action: Action<Result>,
    parameters: Parameters,
    signal: AbortSignal,
  ): Promise<Result> {
    const { timing, limits, credentials, region, calls } = this.#options;
    const { service, name, changes } = action;
    const bucket = changes === false ? this.#reads : this.#writes;
    const flat = flatten(parameters);
    const about: About = { call: `${service}:${name}`, region, source: "" };
    const result = await repeatCall<Result>({
      limits,
      timing,
      signal,
      passing: changes === "bare" ? [] : ["uncertain"],
      once: async (limited) => {
        const held = await credentials.current(limited);
        await bucket.take(limited);
        calls.set(name, (calls.get(name) ?? 0) + 1);
        const request = { service, action: name, region, parameters: flat, credentials: held };
        const answer = await this.#options
          .send({ ...request, signal: limited })
          .catch((thrown: unknown) => {
            throw noAnswer(about, withoutAnswer(thrown, limited));
          });
        return resultOf(action, answer, { ...about, source: held.source });
      },
      late: (message) => noAnswer(about, message),
      renew: () => credentials.renew(),
      throttled: () => bucket.slowDown(),
    });
    bucket.recover();
    return result;
  }
}

const noAnswer = (about: About, message: string) =>
  volcengineFault({ ...about, status: 0, reason: "", message });

function resultOf<Result>(action: Action<Result>, answer: Answer, about: About): Result {
  const { status, retryAfter: after } = answer;
  const { data } = envelope.safeParse(parseJson(answer.text));
  if (data === undefined)
    throw volcengineFault({
      ...about,
      status,
      reason: "",
      message: "the API's answer is malformed",
      after,
    });
  const { ResponseMetadata: metadata, Result: result = {} } = data;
  const requestId = inOneLine(metadata.RequestId);
  const error = metadata.Error ?? undefined;
  if (error !== undefined || status >= 400) {
    const { Code = "", Message = "" } = error ?? {};
    const said = { reason: inOneLine(Code), message: inOneLine(Message) };
    throw volcengineFault({ ...about, status, ...said, requestId, after });
  }
  const body = action.result.safeParse(result);
  if (body.success) return body.data;
  const issue = body.error.issues[0];
  throw noAnswer(
    about,
    `its answer cannot be used: ${issue?.path.join(".") ?? ""} ${issue?.message ?? ""}`,
  );
}

/** Names and codes only: the client's errors carry the whole request. Throws what is no failure of the network. */
function withoutAnswer(thrown: unknown, signal: AbortSignal): string {
  if (signal.aborted && signal.reason instanceof Error) return signal.reason.message;
  if (!(thrown instanceof Error) || !("isAxiosError" in thrown)) throw thrown;
  return `no answer (${"code" in thrown ? String(thrown.code) : thrown.name})`;
}

/** As this API wants lists and structures: `SecurityGroupIds.1`, `Tags.1.Key`. */
export function flatten(parameters: Parameters): Record<string, string> {
  const flat: Record<string, string> = {};
  const add = (key: string, value: Value): void => {
    if (value === undefined || value === "") return;
    if (typeof value !== "object") {
      flat[key] = String(value);
      return;
    }
    const inner = Array.isArray(value)
      ? value.map((item: Value, index): [string, Value] => [String(index + 1), item])
      : Object.entries(value);
    for (const [name, item] of inner) add(key === "" ? name : `${key}.${name}`, item);
  };
  add("", parameters);
  return flat;
}
