// Synchronous netlink calls. The kernel handles a request inside send(2), so its answer can be read at once.

import { lastErrno, socketCalls } from "#broker/linux/libc.ts";
import { type Message, flag, messageType, readMessages, writeMessage } from "./netlink-codec.ts";
import { NetlinkError } from "./netlink-error.ts";
import { failure, openNotifications, readNotification } from "./notification-socket.ts";

/** Shared by all sockets. The kernel puts at most 32 KiB into one part of a dump. */
const buffer = Buffer.alloc(32 * 1024);
const ENOBUFS = 105;

export class NetlinkCalls implements Disposable {
  readonly fd: number;
  #isOpen = true;

  constructor(protocol: number, groups: readonly number[] = [], receiveBuffer = 1 << 20) {
    this.fd = openNotifications({ protocol, groups, receiveBuffer });
  }

  /** The next datagram. It is valid until the next read of any socket. */
  read(): Buffer | "lost" | "none" {
    const length = this.#isOpen ? readNotification(this.fd, buffer) : "none";
    return typeof length === "number" ? buffer.subarray(0, length) : length;
  }

  /** Sends messages and passes on each answer. Returns the first error number, or 0. */
  exchange(datagram: Buffer, answer?: (message: Message) => void): number {
    if (socketCalls.send(this.#isOpen ? this.fd : -1, datagram, datagram.length, 0) < 0)
      throw failure("send a netlink request", lastErrno());
    let code = 0;
    for (let part = this.read(); part !== "none"; part = this.read()) {
      if (part === "lost") code ||= ENOBUFS;
      else
        for (const message of readMessages(part)) {
          const isStatus = message.type === messageType.error || message.type === messageType.done;
          if (isStatus) code ||= Math.abs(message.body.readInt32LE(0));
          answer?.(message);
        }
    }
    return code;
  }

  /** {@link exchange} for one message. */
  call(type: number, flags: number, body: Buffer, answer?: (message: Message) => void): number {
    return this.exchange(writeMessage(type, flag.request | flags, 0, 0, body), answer);
  }

  /** The socket's netlink port. Notifications of its changes carry it. */
  port(): number {
    let own = 0;
    this.call(messageType.nothing, flag.acknowledge, Buffer.alloc(0), ({ port }) => (own = port));
    return own;
  }

  [Symbol.dispose](): void {
    if (this.#isOpen) socketCalls.close(this.fd);
    this.#isOpen = false;
  }
}

/** Throws for an error number that is not expected. */
export function check(code: number, what: string, expected: readonly number[] = []): void {
  if (code !== 0 && !expected.includes(code)) throw new NetlinkError(code, what);
}

/** Calls back with the type and bounds of each attribute's value. It allocates nothing, and types may repeat. */
export function eachAttribute(
  bytes: Buffer,
  start: number,
  end: number,
  found: (type: number, start: number, end: number) => void,
): void {
  for (let at = start; at + 4 <= end;) {
    const length = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
    if (length < 4 || at + length > end) return;
    found((bytes[at + 2] ?? 0) | (((bytes[at + 3] ?? 0) & 0x3f) << 8), at + 4, at + length);
    at += (length + 3) & ~3;
  }
}
