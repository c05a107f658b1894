// What every HTTP server does: it listens on a port, answers with a text, waits for a slow reader, and ends. Each words its own errors.

import { once } from "node:events";
import type { Server, ServerResponse } from "node:http";

/** How long a reader may leave its socket full. */
export const MAX_STALL_MS = 10_000;

/** An empty host means every address. Returns the port, which the kernel chooses for 0. */
export async function listenOnPort(
  server: Server,
  { host, port }: { readonly host: string; readonly port: number },
  failure: (why: string, cause: Error) => Error,
): Promise<number> {
  server.listen({ port, ...(host === "" ? {} : { host }) });
  await once(server, "listening").catch((cause: Error) => {
    throw failure(`${host}:${port}: ${cause.message}`, cause);
  });
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : port;
}

/** Takes no more connections and closes the idle ones. The others get `graceMs` to end. */
export async function closeServer(server: Server, graceMs: number): Promise<void> {
  const force = setTimeout(() => server.closeAllConnections(), graceMs);
  await new Promise<void>((resolve) => void server.close(() => resolve()));
  clearTimeout(force);
}

export function sendText(
  response: ServerResponse,
  status: number,
  type: string,
  text: string,
): void {
  response.writeHead(status, { "Content-Type": type, "Content-Length": Buffer.byteLength(text) });
  response.end(text);
}

/** Waits until the reader has taken what was written. False when it is gone or takes too long. */
export function drained(response: ServerResponse): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (isTaken: boolean) => {
      clearTimeout(timer);
      response.off("drain", onDrain).off("close", onClose);
      resolve(isTaken);
    };
    const onDrain = () => settle(true);
    const onClose = () => settle(false);
    const timer = setTimeout(onClose, MAX_STALL_MS);
    response.once("drain", onDrain).once("close", onClose);
  });
}
