// Answers as they go over the wire; a long one waits for its reader.

import type { ServerResponse } from "node:http";
import { MAX_STALL_MS, drained } from "#io/listener.ts";
import { type StatusError, statusBody } from "./status.ts";

export const sendJson = (response: ServerResponse, code: number, body: object): void =>
  sendText(response, code, JSON.stringify(body));

export function sendText(response: ServerResponse, code: number, text: string): void {
  if (!response.hasHeader("Content-Type")) response.setHeader("Content-Type", "application/json");
  response.setHeader("Content-Length", Buffer.byteLength(text));
  response.writeHead(code).end(text);
}

export function sendStatus(response: ServerResponse, error: StatusError): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const { retryAfterSeconds } = error.about;
  if (retryAfterSeconds !== undefined) response.setHeader("Retry-After", retryAfterSeconds);
  // What follows a body that was not read to its end cannot be told from it.
  if (!response.req.complete) response.setHeader("Connection", "close");
  response.removeHeader("Content-Type");
  sendJson(response, error.code, statusBody(error));
}

/** Writes, and waits until the reader has room for more; false when he is gone or does not read. */
export async function write(response: ServerResponse, text: string): Promise<boolean> {
  if (response.destroyed || response.writableEnded) return false;
  return response.write(text) || drained(response);
}

/** Ends with a last word, whether the reader takes it or not. */
export function endSoon(response: ServerResponse, text: string): void {
  const timer = setTimeout(() => response.destroy(), MAX_STALL_MS);
  response.once("close", () => clearTimeout(timer));
  response.end(text);
}

const MAX_WARNING = 500;

/** A warning for the person behind the client; what headers cannot carry is left out. */
export const warningText = (text: string): string =>
  `299 - "${text
    .slice(0, MAX_WARNING)
    .replaceAll(/[^\x20-\x7e]/g, "?")
    .replaceAll(/["\\]/g, (character) => `\\${character}`)}"`;
