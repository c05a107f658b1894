// An HTTP server whose limits each answer with their name and a status of their own.

import { type RequestListener, type Server, createServer } from "node:http";
import type { ErrorAnswer } from "#api/contract.ts";
import { hasCode } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { refuseUnparsed } from "#io/http.ts";
import { sendJson } from "./exchange.ts";
import { MAX_TARGET_LENGTH } from "./routes.ts";

export interface Limits {
  readonly connections: number;
  readonly headerBytes: number;
  /** Until the header, and until the whole request, must have arrived. */
  readonly headerTime: Millis;
  readonly requestTime: Millis;
  /** How long an idle connection is kept for the next request. */
  readonly idleTime: Millis;
}

/** Connections beyond the limit that still get an answer. Further ones are closed at once. */
const REFUSED_CONNECTIONS = 64;

export const refusal = (message: string, hint: string, code = "invalid-request"): ErrorAnswer => ({
  code,
  message,
  details: "",
  hint,
});

export function createLimitedServer(limits: Limits, serve: RequestListener): Server {
  const server = createServer({
    maxHeaderSize: limits.headerBytes,
    headersTimeout: limits.headerTime,
    requestTimeout: limits.requestTime,
    keepAliveTimeout: limits.idleTime,
  });
  server.maxConnections = limits.connections + REFUSED_CONNECTIONS;
  /** Each admitted connection with its latest response. */
  const admitted = new Map<unknown, Parameters<RequestListener>[1] | undefined>();
  server.on("connection", (socket) => {
    if (admitted.size >= limits.connections) return;
    admitted.set(socket, undefined);
    socket.once("close", () => admitted.delete(socket));
  });
  server.on("request", (request, response) => {
    // A client may close while it is being answered.
    response.on("error", () => response.destroy());
    if (!admitted.has(request.socket)) {
      response.setHeader("Connection", "close");
      return sendJson(
        response,
        503,
        refusal(
          `the limit of ${limits.connections} connections is reached`,
          "try again in a moment",
          "overloaded",
        ),
      );
    }
    admitted.set(request.socket, response);
    if ((request.url ?? "").length <= MAX_TARGET_LENGTH) return serve(request, response);
    sendJson(
      response,
      414,
      refusal(`the URL exceeds the limit of ${MAX_TARGET_LENGTH} characters`, "send a shorter one"),
    );
  });
  refuseUnparsed(server, (error, socket) => {
    const latest = admitted.get(socket);
    const isAnswering = latest?.headersSent === true && !latest.writableEnded;
    const [status, answer] = unreadable(error, limits);
    return isAnswering ? undefined : [status, JSON.stringify(answer)];
  });
  return server;
}

function unreadable(
  error: Error,
  { headerBytes, headerTime, requestTime }: Limits,
): readonly [number, ErrorAnswer] {
  if (hasCode(error, "HPE_HEADER_OVERFLOW"))
    return [431, refusal(`the header exceeds the limit of ${headerBytes} bytes`, "send less")];
  if (hasCode(error, "ERR_HTTP_REQUEST_TIMEOUT"))
    return [
      408,
      refusal(
        `the time limit is ${headerTime / SECOND} s for the header and ${requestTime / SECOND} s for the request`,
        "send the request at once",
      ),
    ];
  return [400, refusal(`the request cannot be read: ${error.message}`, "send HTTP/1.1")];
}
