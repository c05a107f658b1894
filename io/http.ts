// One HTTP request, and bodies that are read within a limit. Each caller words its own errors.

import { type IncomingMessage, STATUS_CODES, type Server, request } from "node:http";
import type { RequestOptions } from "node:https";
import type { Duplex } from "node:stream";

/** How long a refused client may go on sending. Closing a socket with unread data resets it, and the client loses the answer. */
const LINGER_MS = 2_000;

export interface HttpRequest extends RequestOptions {
  readonly body?: string | undefined;
  /** The request fails with `error` after `limit` milliseconds without a byte. 0 is no limit. */
  readonly silence?: { readonly limit: number; readonly error: () => Error };
}

/** `server` is a URL or the path of a socket. Resolves when the answer's header has arrived. */
export function sendRequest(server: string, asked: HttpRequest): Promise<IncomingMessage> {
  const { body, silence, ...options } = asked;
  if (silence !== undefined) options.timeout = silence.limit;
  return new Promise((resolve, reject) => {
    // TLS takes long to load, and most commands need none.
    const send = /^https:/i.test(server) ? process.getBuiltinModule("node:https").request : request;
    const sent = /^https?:\/\//i.test(server)
      ? send(server, options)
      : send({ ...options, socketPath: server });
    if (body !== undefined) sent.setHeader("Content-Length", Buffer.byteLength(body));
    if (silence !== undefined) sent.once("timeout", () => sent.destroy(silence.error()));
    sent.once("response", resolve).on("error", reject).end(body);
  });
}

export async function readAnswer(
  body: AsyncIterable<Uint8Array> | null,
  maxBytes: number,
  tooLong = (): Error => new RangeError(`the answer is longer than ${maxBytes} bytes`),
): Promise<string> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const part of body ?? []) {
    length += part.byteLength;
    if (length > maxBytes) throw tooLong();
    parts.push(part);
  }
  return Buffer.concat(parts, length).toString("utf8");
}

/** Reads by events: an iterator takes longer to make than most bodies to read, and would close the connection before the refusal. */
export function readRequest(
  message: IncomingMessage,
  maxBytes: number,
  tooLong: () => Error,
  endedEarly: (cause: Error | undefined) => Error,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const parts: Buffer[] = [];
    let length = 0;
    message.on("data", (part: Buffer) => {
      length += part.length;
      if (length > maxBytes) reject(tooLong());
      else parts.push(part);
    });
    message.once("end", () => resolve((parts.length === 1 && parts[0]) || Buffer.concat(parts)));
    // Every request is closed in the end, and a needless error costs more than reading the body did.
    const closed = (cause?: Error): void => {
      if (!message.readableEnded) reject(endedEarly(cause));
    };
    message.once("error", closed).once("close", closed);
  });
}

/** Answers requests that cannot be parsed. `refusalOf` returns undefined if another answer has begun on the connection. */
export function refuseUnparsed(
  server: Pick<Server, "on">,
  refusalOf: (error: Error, socket: Duplex) => readonly [status: number, json: string] | undefined,
): void {
  const refused = new WeakSet<Duplex>();
  server.on("clientError", (error, socket) => {
    // The parser reports its error again for each further piece of the request.
    if (refused.has(socket)) return;
    const refusal = socket.writable ? refusalOf(error, socket) : undefined;
    if (refusal === undefined) return void socket.destroy();
    refused.add(socket);
    const [status, json] = refusal;
    const headers = `Connection: close\r\nContent-Type: application/json\r\nContent-Length: ${Buffer.byteLength(json)}`;
    socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${json}`);
    const lingering = setTimeout(() => socket.destroy(), LINGER_MS).unref();
    socket.once("close", () => clearTimeout(lingering));
  });
}
