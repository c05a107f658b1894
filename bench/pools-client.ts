// One client of a server of pools: one connection, and no more work than an answer takes to be read. It shares the processors with
// the server, and what Node's own client costs would be counted for it.

import { once } from "node:events";
import { type Socket, createConnection } from "node:net";
import { connect } from "node:tls";

export interface Answer {
  readonly status: number;
  /** With its headers. */
  readonly text: string;
  /** Milliseconds from asking to its last byte. */
  readonly took: number;
}

export class PoolsClient {
  readonly #socket: Socket;
  readonly #headers: string;

  private constructor(socket: Socket, headers: string) {
    this.#socket = socket;
    this.#headers = headers;
  }

  static async connect(url: string, ca: Buffer, token: string): Promise<PoolsClient> {
    const { host, hostname, port } = new URL(url);
    const socket = connect({ host: hostname, port: Number(port), ca });
    await once(socket.setNoDelay().setEncoding("latin1"), "secureConnect");
    return new PoolsClient(socket, `Host: ${host}\r\nAuthorization: Bearer ${token}\r\n`);
  }

  static async connectPlain(url: string): Promise<PoolsClient> {
    const { host, hostname, port } = new URL(url);
    const socket = createConnection({ host: hostname, port: Number(port) });
    await once(socket.setNoDelay().setEncoding("latin1"), "connect");
    return new PoolsClient(socket, `Host: ${host}\r\n`);
  }

  /** One at a time. */
  ask(method: string, path: string, body?: object): Promise<Answer> {
    const { promise, resolve } = Promise.withResolvers<Answer>();
    const began = performance.now();
    const parts: string[] = [];
    let [size, length] = [0, 0];
    this.hear((part) => {
      if (parts.length === 0) length = lengthOf(part);
      parts.push(part);
      size += part.length;
      if (size < length || (length === 0 && !part.endsWith(LAST_CHUNK))) return;
      const took = performance.now() - began;
      this.#socket.removeAllListeners("data");
      const text = parts.join("");
      resolve({ status: Number(text.slice(9, 12)), text, took });
    });
    this.send(method, path, body);
    return promise;
  }

  hear(listener: (part: string) => void): void {
    this.#socket.on("data", listener);
  }

  send(method: string, path: string, body?: object): void {
    const json = body === undefined ? "" : JSON.stringify(body);
    const about = `Content-Type: application/json\r\nContent-Length: ${json.length}`;
    this.#socket.write(`${method} ${path} HTTP/1.1\r\n${this.#headers}${about}\r\n\r\n${json}`);
  }
}

const LAST_CHUNK = "0\r\n\r\n";

/** Of an answer, its headers included; 0 where it comes in chunks. The server sends all headers at once. */
function lengthOf(text: string): number {
  const body = text.indexOf("\r\n\r\n") + 4;
  const [, length] = /^content-length: (\d+)/im.exec(text.slice(0, body)) ?? [];
  return length === undefined ? 0 : body + Number(length);
}
