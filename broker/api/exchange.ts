// One request and its answer: reading a bounded body, writing JSON, and a list that is written as the reader takes it.

import type { IncomingMessage, ServerResponse } from "node:http";
import { BrokerError, asError } from "#core/errors.ts";
import { isJsonObject } from "#core/written-values.ts";
import { MAX_BODY_BYTES } from "#api/contract.ts";
import { readRequest } from "#io/http.ts";
import { drained, sendText } from "#io/listener.ts";
import { errorBody, errorStatus } from "./error-status.ts";

/** How many characters of a list are gathered before they are handed to the socket. */
const LIST_CHUNK_CHARACTERS = 64 * 1024;

/** Listeners are attached before this returns, so that a client may close after writing. */
export const readBytes = (request: IncomingMessage): Promise<Buffer> =>
  readRequest(request, MAX_BODY_BYTES, bodyTooLarge, endedEarly);

export async function readJson(request: IncomingMessage): Promise<unknown> {
  const bytes = await readBytes(request);
  try {
    return JSON.parse(bytes.toString("utf8")) as unknown;
  } catch (cause) {
    throw new BrokerError("invalid-request", `the body is not JSON: ${asError(cause).message}`, {
      hint: "send one JSON object with Content-Type application/json",
      cause,
    });
  }
}

/** A client that goes away in the middle, or whose bytes are no HTTP any more, is no fault of ours. */
const endedEarly = (cause: Error | undefined): BrokerError =>
  new BrokerError("invalid-request", "the connection ended before the body was complete", {
    ...(cause && { cause }),
  });

export const bodyTooLarge = (): BrokerError =>
  new BrokerError("invalid-request", `the body exceeds the limit of ${MAX_BODY_BYTES} bytes`, {
    hint: "a CNI configuration is a few kilobytes; send less",
  });

const warningsOf = new WeakMap<ServerResponse, readonly string[]>();

/** The answer carries them in `Warning` headers, as Kubernetes does, and a JSON answer also in `warnings`. */
export function addWarnings(response: ServerResponse, warnings: readonly string[]): void {
  if (warnings.length === 0) return;
  warningsOf.set(response, warnings);
  const ascii = warnings.map((text) => text.replaceAll(/[^ -~]/g, "?"));
  response.setHeader(
    "Warning",
    ascii.map((text) => `299 - ${JSON.stringify(text)}`),
  );
}

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  const warnings = warningsOf.get(response);
  const text = JSON.stringify(warnings && isJsonObject(body) ? { warnings, ...body } : body);
  sendText(response, status, "application/json", text);
}

/** Sends and waits until the kernel has all of it, or the client is gone. */
export async function sendWhole(response: ServerResponse, body: unknown): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  response.once("finish", resolve).once("close", resolve);
  sendJson(response, 200, body);
  await promise;
}

/** Answers with an error; a body that was not read ends the connection, since what follows it cannot be told apart. */
export function sendError(
  request: IncomingMessage,
  response: ServerResponse,
  error: BrokerError,
): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  if (!request.complete) response.setHeader("Connection", "close");
  sendJson(response, errorStatus[error.code], errorBody(error));
}

/** The JSON text of an object in pieces: one for each item of its lists. */
function* piecesOf(body: object): Iterable<string> {
  let before = "{";
  for (const [name, value] of Object.entries(body)) {
    if (value === undefined) continue;
    yield `${before}${JSON.stringify(name)}:`;
    before = ",";
    if (typeof value === "object") yield* itemsOf(value);
    else yield JSON.stringify(value);
  }
}

function* itemsOf(list: Iterable<unknown>): Iterable<string> {
  let separator = "";
  yield "[";
  for (const item of list) {
    yield separator + JSON.stringify(item);
    separator = ",";
  }
  yield "]";
}

/** Writes an object with long lists, waiting whenever the reader is slow. */
export async function sendLists(
  response: ServerResponse,
  body: Readonly<Record<string, Iterable<unknown> | number | boolean | undefined>>,
): Promise<void> {
  response.writeHead(200, { "Content-Type": "application/json" });
  let chunk = "";
  for (const piece of piecesOf(body)) {
    chunk += piece;
    if (chunk.length < LIST_CHUNK_CHARACTERS) continue;
    if (!response.write(chunk) && !(await drained(response))) {
      response.destroy();
      return;
    }
    chunk = "";
  }
  response.end(`${chunk}}`);
}
