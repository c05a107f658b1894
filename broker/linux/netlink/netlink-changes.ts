// Requests that change the kernel's tables: many in a datagram, one datagram at a time, an answer for each.

import { BrokerError, asError } from "#core/errors.ts";
import { NetlinkCalls, protocol } from "./netlink-calls.ts";
import { HEADER_BYTES, type NetlinkRequest, flag, messageType } from "./netlink-codec.ts";
import { NetlinkError } from "./netlink-error.ts";

/** Requests in flight, of which each may be refused. An answer takes at most about 1.3 kB of a buffer of at least 208 kB. */
export const REQUEST_WINDOW = 64;
/** Requests that may wait; 65,536 leases with a neighbour each are 131,072. */
export const REQUEST_QUEUE_LIMIT = 262_144;
/** Datagrams in one turn of the event loop: the routes and neighbours of one full commit. */
const WINDOWS_PER_TURN = 8;

/** Requests of one call, sent in order from `sent` on. */
interface Batch {
  readonly requests: readonly NetlinkRequest[];
  readonly answers: (Error | undefined)[];
  readonly resolve: (answers: readonly (Error | undefined)[]) => void;
  sent: number;
}

/** The kernel handles a datagram inside send(2), so a lease's reply does not wait for another turn of the event loop. */
export class NetlinkChanges {
  readonly #socket = new NetlinkCalls(protocol.route);
  readonly port = this.#socket.port();
  #datagram = Buffer.alloc(0);
  #queue: Batch[] = [];
  #waiting = 0;
  #closed = false;

  /** Makes every change in order and answers for each, `undefined` or what the kernel said. Rejects with `overloaded`. */
  request(requests: readonly NetlinkRequest[]): Promise<readonly (Error | undefined)[]> {
    if (this.#closed) return Promise.reject(closed());
    if (this.#waiting + requests.length > REQUEST_QUEUE_LIMIT) {
      return Promise.reject(overloaded(`more than ${REQUEST_QUEUE_LIMIT} netlink requests wait`));
    }
    if (requests.length === 0) return Promise.resolve([]);
    return new Promise((resolve) => {
      this.#queue.push({ requests, answers: requests.map(() => undefined), resolve, sent: 0 });
      this.#waiting += requests.length;
      if (this.#queue.length === 1) this.#work();
    });
  }

  #work(): void {
    for (let count = 0; count < WINDOWS_PER_TURN; count++) {
      const [batch] = this.#queue;
      if (batch === undefined) return;
      this.#send(batch);
      if (batch.sent === batch.requests.length) this.#queue.shift()?.resolve(batch.answers);
    }
    if (this.#queue.length > 0) setImmediate(() => this.#work());
  }

  /** The kernel always reports an error, so only the last request asks for an acknowledgement. */
  #send(batch: Batch): void {
    const { answers, sent: first } = batch;
    const window = batch.requests.slice(first, first + REQUEST_WINDOW);
    batch.sent += window.length;
    this.#waiting -= window.length;
    try {
      let isAnswered = false;
      this.#socket.exchange(this.#encode(window), ({ type, sequence, body }) => {
        const request = window[sequence];
        if (type !== messageType.error || request === undefined) return;
        const code = Math.abs(body.readInt32LE(0));
        if (code !== 0) answers[first + sequence] = new NetlinkError(code, request.what);
        isAnswered = sequence === window.length - 1;
      });
      if (!isAnswered) throw new Error("the kernel's answer was lost");
    } catch (cause) {
      for (const [position, { what }] of window.entries())
        answers[first + position] ??= new Error(`${what}: ${asError(cause).message}`, { cause });
    }
  }

  /** A request's sequence number is its position. Bodies are padded to four bytes already. */
  #encode(window: readonly NetlinkRequest[]): Buffer {
    const length = window.reduce((sum, { body }) => sum + HEADER_BYTES + body.length, 0);
    if (this.#datagram.length < length) this.#datagram = Buffer.alloc(2 * length);
    const view = new DataView(this.#datagram.buffer, this.#datagram.byteOffset);
    let at = 0;
    window.forEach(({ type, flags, body }, position) => {
      const acknowledge = position === window.length - 1 ? flag.acknowledge : 0;
      view.setUint32(at, HEADER_BYTES + body.length, true);
      view.setUint16(at + 4, type, true);
      view.setUint16(at + 6, flags | flag.request | acknowledge, true);
      view.setUint32(at + 8, position, true);
      view.setUint32(at + 12, this.port, true);
      this.#datagram.set(body, at + HEADER_BYTES);
      at += HEADER_BYTES + body.length;
    });
    return this.#datagram.subarray(0, length);
  }

  /** Refuses the requests that still wait, and all later ones. */
  close(): void {
    this.#closed = true;
    for (const { answers, resolve, sent } of this.#queue.splice(0))
      resolve(answers.fill(closed(), sent));
    this.#socket[Symbol.dispose]();
  }
}

export const closed = (): BrokerError =>
  new BrokerError("not-ready", "the netlink sockets are closed", { hint: "start the broker" });

export const overloaded = (message: string): BrokerError =>
  new BrokerError("overloaded", message, { hint: "send fewer requests at a time" });
