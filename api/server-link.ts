// Requests to the server of pools and claims: by its socket or TLS, bounded in size and time, and repeated when an answer was lost.

import { randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { BrokerError, type ErrorCode } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";
import { sendRequest } from "#io/http.ts";
import { linesOf, readText } from "./answer-text.ts";
import { unanswered } from "./server-silence.ts";
import { pinnedTo } from "./pinned-certificate.ts";
import { refusalOf } from "./server-refusal.ts";

/** Largest answer that is read: a page of 500 objects has about a megabyte. */
const MAX_ANSWER_BYTES = 64 * 1024 * 1024;
/** Longest event of a watch: one object. */
const MAX_EVENT_LENGTH = 4 * 1024 * 1024;
/** How long the server may stay silent. */
const ANSWER_LIMIT_MS = 30_000;
/** How long a request is repeated whose answer was lost, or that the server cannot take just now. */
const PATIENCE_MS = 20_000;
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 2_000;
const SERVER = "the server";

export interface ServerPlace {
  /** `https://host:port`, or the path of a socket. */
  readonly server: string;
  readonly token?: string | undefined;
  /** PEM: the server's certificate or its authority's; no other is trusted then. */
  readonly ca?: string | undefined;
}

export interface Question {
  readonly method: "GET" | "POST" | "PATCH" | "DELETE";
  readonly path: string;
  readonly accept?: string;
  readonly body?: { readonly type: string; readonly text: string };
  /** A status that means success when an earlier answer was lost: what is to be deleted is gone. */
  readonly doneBefore?: number;
}

const passing: readonly ErrorCode[] = [
  "not-ready",
  "outcome-unknown",
  "overloaded",
  "store-unavailable",
];
/** Whether it may be otherwise in a moment, once the server has been heard of. */
export const mayPass = (error: unknown): boolean =>
  error instanceof BrokerError && passing.includes(error.code);

export interface Listening {
  readonly path: string;
  readonly accept: string;
  readonly signal: AbortSignal;
  /** Milliseconds for which the server may say nothing. */
  readonly patience: number;
}

export interface ServerLink {
  /**
   * The answer's JSON. Every try bears the same X-Request-Id, by which the server knows what it has made already.
   * Throws the server's refusal, `not-ready` when nobody serves, `outcome-unknown` when every answer was lost.
   */
  ask(question: Question): Promise<unknown>;
  /**
   * The events that the server sends as things happen, until it ends the answer, or the signal does. A refusal is an ERROR event,
   * as it is when the server finds its reason later.
   */
  listen(listening: Listening): AsyncGenerator<unknown>;
}

/** A server that was never there is not waited for; one that has been heard of is back soon. */
export function createServerLink(place: ServerPlace): ServerLink {
  let isThere = false;
  return {
    async ask(question) {
      const id = randomUUID();
      const end = performance.now() + PATIENCE_MS;
      let mayBeDone = false;
      for (let wait = FIRST_PAUSE_MS; ; wait = Math.min(2 * wait, LONGEST_PAUSE_MS)) {
        try {
          const response = await open(place, question, ANSWER_LIMIT_MS, { id });
          isThere = true;
          const text = await readText(response, MAX_ANSWER_BYTES, SERVER);
          const status = response.statusCode ?? 0;
          if (status < 300 || (mayBeDone && status === question.doneBefore)) return parseJson(text);
          throw refusalOf(status, text);
        } catch (thrown) {
          const error = thrown instanceof BrokerError ? thrown : unanswered(place.server, thrown);
          const wasHeard = error.code !== "not-ready";
          isThere ||= wasHeard;
          mayBeDone ||= wasHeard;
          if (!isThere || !mayPass(error) || performance.now() + wait > end) throw error;
        }
        await pause(wait);
      }
    },
    listen: (listening) => listen(place, listening),
  };
}

async function* listen(
  place: ServerPlace,
  { path, accept, signal, patience }: Listening,
): AsyncGenerator<unknown> {
  try {
    const response = await open(place, { method: "GET", path, accept }, patience, { signal });
    if (response.statusCode !== 200) {
      const refusal = parseJson(await readText(response, MAX_ANSWER_BYTES, SERVER));
      yield { type: "ERROR", object: refusal };
      return;
    }
    for await (const line of linesOf(response, MAX_EVENT_LENGTH, SERVER))
      if (line !== "") yield parseJson(line);
  } catch (thrown) {
    if (signal.aborted) return;
    throw thrown instanceof BrokerError ? thrown : unanswered(place.server, thrown);
  }
}

function open(
  place: ServerPlace,
  { method, path, accept = "application/json", body }: Question,
  patience: number,
  { id, signal }: { readonly id?: string; readonly signal?: AbortSignal },
): Promise<IncomingMessage> {
  const headers = {
    Accept: accept,
    "User-Agent": "cocoon-net",
    ...(id === undefined ? {} : { "X-Request-Id": id }),
    ...(place.token === undefined ? {} : { Authorization: `Bearer ${place.token}` }),
    ...(body && { "Content-Type": body.type }),
  };
  const error = (): Error => new Error(`no data arrived for ${patience / 1_000} s`);
  return sendRequest(place.server, {
    method,
    path,
    headers,
    signal,
    body: body?.text,
    silence: { limit: patience, error },
    ...(!place.server.startsWith("/") && pinnedTo(place.ca)),
  });
}
