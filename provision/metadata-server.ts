// A cloud's metadata server: who this machine is, and what its role may use. Plain HTTP on the machine's own link.

import { failure, reasonOf } from "./errors.ts";
import { type PlainAnswer, plainRequest } from "./plain-http.ts";
import { type RetryLimits, type Timing, retried, withDeadline } from "./retry.ts";

const MAX_BODY_BYTES = 64 * 1_024;
/** `init` without --platform asks every cloud: one that is not there must not hold it up. */
const DETECT_DEADLINE_MS = 2_000;
const detection: RetryLimits = {
  calls: 2,
  callDeadline: 900,
  budget: 1_000,
  firstPause: 50,
  longestPause: 50,
};
/** Where it is known to be, a restart of the metadata server is waited for. */
const reading: RetryLimits = {
  calls: 6,
  callDeadline: 5_000,
  budget: 10_000,
  firstPause: 200,
  longestPause: 3_000,
};

export interface MetadataOptions {
  /** For messages. */
  readonly cloud: string;
  /** URL before every path. */
  readonly base: string;
  readonly timing: Timing;
  /** Milliseconds that one call may take; smaller bounds stay. */
  readonly callDeadline: number;
  readonly headers: (signal: AbortSignal) => Promise<Readonly<Record<string, string>>>;
  /** Why an answer is not to be believed; `undefined`: it is this cloud's. */
  readonly refuse: (answer: PlainAnswer) => string | undefined;
}

export class MetadataServer {
  readonly #options: MetadataOptions;

  constructor(options: MetadataOptions) {
    this.#options = options;
  }

  /** As {@link MetadataServer.read}, within 2 s; `undefined` too where nothing answers as this cloud does. */
  async detect(
    paths: readonly string[],
    form: RegExp,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    try {
      const first = (limited: AbortSignal) => this.#first(paths, form, detection, limited);
      return await withDeadline(DETECT_DEADLINE_MS, signal, first, this.#options.timing.alarm);
    } catch {
      // Whatever is wrong there, it is not the metadata server of this cloud.
      signal.throwIfAborted();
      return undefined;
    }
  }

  /** The text at the first of the paths that exists. Throws `cloud-unavailable`. */
  async read(
    paths: readonly string[],
    signal: AbortSignal,
    form = /^/,
  ): Promise<string | undefined> {
    try {
      return await this.#first(paths, form, reading, signal);
    } catch (thrown) {
      signal.throwIfAborted();
      throw this.unavailable(`did not give ${paths[0]}: ${reasonOf(thrown)}`, thrown);
    }
  }

  unavailable(what: string, cause?: unknown) {
    return failure(
      "cloud-unavailable",
      `the metadata server of ${this.#options.cloud} ${what}`,
      "run this on the node itself, in the host's network namespace",
      cause,
    );
  }

  async #first(
    paths: readonly string[],
    form: RegExp,
    limits: RetryLimits,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { timing, callDeadline } = this.#options;
    for (const path of paths) {
      const found = await retried({
        limits: { ...limits, callDeadline: Math.min(limits.callDeadline, callDeadline) },
        timing,
        signal,
        call: (limited) => this.#once(path, form, limited),
        classify: () => ({ retry: true }),
      });
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** `undefined` for what does not exist; what has another form than it should have is an error. */
  async #once(path: string, form: RegExp, signal: AbortSignal): Promise<string | undefined> {
    const { base, headers, refuse } = this.#options;
    const answer = await plainRequest(base + path, {
      method: "GET",
      headers: await headers(signal),
      maxBytes: MAX_BODY_BYTES,
      signal,
    });
    if (answer.status === 404) return undefined;
    const wrong = refuse(answer) ?? (answer.status === 200 ? undefined : `HTTP ${answer.status}`);
    if (wrong !== undefined) throw new Error(wrong);
    const text = answer.text.trim();
    if (!form.test(text)) throw new Error("the answer is malformed");
    return text;
  }
}
