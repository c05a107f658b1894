// The way of each request: who asks, is there room, what is answered here, and what the API answers.

import type { IncomingMessage, ServerResponse } from "node:http";
import { type EventStreams } from "#api/event-stream.ts";
import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { sendText } from "#io/listener.ts";
import type { Admission, Asked } from "./admission.ts";
import type { Caller } from "./caller.ts";
import { type Credentials, identify } from "./identify.ts";
import { RETRY_AFTER } from "./limits.ts";
import type { ServerMetrics } from "./metrics.ts";
import type { OpenRequests } from "./open-requests.ts";
import { refuse } from "./status.ts";
import type { Strangers } from "./strangers.ts";

/** The API behind us. It answers its own errors. */
export type Handler = (
  caller: Caller,
  request: IncomingMessage,
  response: ServerResponse,
) => Promise<void>;

export interface FrontParts {
  readonly credentials: () => Credentials;
  readonly strangers: Pick<Strangers, "met">;
  readonly requests: Pick<OpenRequests, "add">;
  readonly admission: Admission;
  readonly metrics: ServerMetrics;
  readonly events: Pick<EventStreams, "open">;
  /** Why nobody should be sent to this server now; undefined: he should. */
  readonly unready: () => Promise<string | undefined>;
  readonly api: Handler;
  /** As the API reads a request: nobody can ask for one thing and be counted for another. */
  readonly askedBy: (request: IncomingMessage) => Asked;
  readonly clock: { readonly now: () => number; readonly steady: () => number };
  readonly trouble: (error: BrokerError) => void;
}

export type Listener = (request: IncomingMessage, response: ServerResponse) => void;

export function createFront(parts: FrontParts): Listener {
  const { admission, metrics, clock } = parts;

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const authenticate = identify(request);
    const caller = authenticate(parts.credentials(), clock.now());
    if (caller === undefined) {
      const message = "Unauthorized: send a valid client certificate or bearer token";
      refuse(response, 401, message, { "WWW-Authenticate": "Bearer", Connection: "close" });
      return;
    }
    parts.requests.add(response, caller, authenticate);
    parts.strangers.met(request.socket);
    // An API server has seen to it before it asks. Done as the caller himself, it would do more than was meant.
    if (request.headers["impersonate-user"] !== undefined)
      return refuse(response, 403, "impersonation is not supported: use that user's token");
    if (await answerAboutServer(parts, caller, request, response)) return;
    const asked = parts.askedBy(request);
    const admitted = admission.enter(caller, asked);
    if ("refused" in admitted) {
      refuse(response, 429, `${admitted.refused}: try again later`, { "Retry-After": RETRY_AFTER });
      metrics.answered(asked, 429, 0);
      return;
    }
    const began = clock.steady();
    response.once("close", () => {
      admitted.leave();
      metrics.answered(asked, response.statusCode, clock.steady() - began);
    });
    await parts.api(caller, request, response);
  }

  return (request, response) => {
    response.on("error", () => response.destroy());
    answer(request, response).catch((thrown: unknown) => {
      const error = toBrokerError(thrown);
      if (error.code === "overloaded" && !response.headersSent)
        return refuse(response, 429, `${error.message}: ${error.hint}`, {
          "Retry-After": RETRY_AFTER,
        });
      parts.trouble(error);
      if (response.headersSent) response.destroy();
      else refuse(response, 500, "the server failed; its log says how");
    });
  };
}

/** Whether the request was about the server itself, and so is answered. There is always room for these. */
async function answerAboutServer(
  parts: FrontParts,
  caller: Caller,
  { method, url = "" }: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  if (method !== "GET") return false;
  const [path, query = ""] = url.split("?", 2);
  switch (path) {
    case "/livez":
      sendPlain(response, 200, "ok");
      return true;
    case "/healthz":
    case "/readyz": {
      const why = await parts.unready();
      // Where the store lies is not for tenants.
      if (why === undefined) sendPlain(response, 200, "ok");
      else sendPlain(response, 503, caller.project === undefined ? why : "not ready");
      return true;
    }
    case "/metrics":
    case "/v1/events":
      // Both tell of every project.
      if (caller.project !== undefined)
        refuse(response, 404, `${path} is for operators and readers`);
      else if (path === "/metrics") sendPlain(response, 200, await parts.metrics.text());
      else parts.events.open(response, new URLSearchParams(query).get("replay") === "1");
      return true;
    default:
      return false;
  }
}

const sendPlain = (response: ServerResponse, code: number, text: string): void =>
  sendText(response, code, "text/plain; version=0.0.4; charset=utf-8", text);
