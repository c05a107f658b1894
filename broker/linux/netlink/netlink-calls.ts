// A synchronous netlink socket. The kernel handles a request inside send(2), and makes each part of a dump inside recv(2).

import { BrokerError } from "#core/errors.ts";
import {
  AF_NETLINK,
  CLOEXEC,
  NONBLOCK,
  SOCK_RAW,
  int32,
  socketCalls,
  tryAttachFilter,
  trySetOption,
} from "#broker/linux/libc.ts";
import { lastErrno } from "#io/libc-call.ts";
import { foreignChangesFilter } from "#broker/linux/packets/dhcp-filter.ts";
import { type Message, flag, messageType, readMessages, writeMessage } from "./netlink-codec.ts";
import { NetlinkError, errno } from "./netlink-error.ts";

/** Of linux/netlink.h. */
export const protocol = { route: 0, netfilter: 12 } as const;

const F_SETFL = 4;

/** Shared by all sockets. A part of a dump has at most 32 KiB; a link with many virtual functions may have more. */
const buffer = Buffer.alloc(64 * 1024);
const openSocket = (kind: number): number =>
  socketCalls.socket(AF_NETLINK, SOCK_RAW | CLOEXEC | NONBLOCK, kind);

/** Whether the kernel has the protocol: netfilter may be neither built in nor loadable. */
export function isSpoken(kind: number): boolean {
  const socket = openSocket(kind);
  if (socket < 0) return lastErrno() !== errno.noProtocol;
  socketCalls.close(socket);
  return true;
}

export class NetlinkCalls implements Disposable {
  /** -1 after the socket is closed. */
  fd: number;

  /** It receives the notifications of the multicast `groups`, except those of changes by `ignoredPort`. */
  constructor(
    kind: number,
    groups: readonly number[] = [],
    receiveBuffer = 1 << 20,
    ignoredPort?: number,
  ) {
    this.fd = openSocket(kind);
    const need = (result: number, what: string): void => {
      if (result >= 0) return;
      const error = failure(what);
      this[Symbol.dispose]();
      throw error;
    };
    need(this.fd, "open a netlink socket");
    // Beyond net.core.rmem_max with CAP_NET_ADMIN, else as much as the kernel gives.
    if (trySetOption(this.fd, "receiveBufferForce", int32(receiveBuffer)) < 0)
      need(
        trySetOption(this.fd, "receiveBuffer", int32(receiveBuffer)),
        "size a netlink socket's buffer",
      );
    if (ignoredPort !== undefined)
      need(
        tryAttachFilter(this.fd, foreignChangesFilter(ignoredPort)),
        "filter kernel notifications",
      );
    const mask = groups.reduce((sum, group) => sum | (1 << (group - 1)), 0);
    const address = Buffer.concat([int32(AF_NETLINK), int32(0), int32(mask)]);
    need(socketCalls.bind(this.fd, address, address.length), "subscribe to kernel notifications");
  }

  /** Closes its own socket, and continues with one that an earlier process opened. */
  adopt(fd: number): void {
    this[Symbol.dispose]();
    this.fd = fd;
    // Node has set close-on-exec. systemd may have cleared this flag too.
    socketCalls.fcntl(fd, F_SETFL, NONBLOCK);
  }

  /** The next datagram. It is valid until the next read of any socket. `lost`: more arrived than the kernel keeps. */
  read(): Buffer | "lost" | "none" {
    while (this.fd >= 0) {
      const length = socketCalls.recv(this.fd, buffer, buffer.length, 0);
      if (length >= 0) return buffer.subarray(0, length);
      const code = lastErrno();
      if (code === errno.again) break;
      if (code === errno.noBuffer) return "lost";
      if (code !== errno.interrupted) throw failure("read kernel notifications");
    }
    return "none";
  }

  /** Passes on the messages of at most `limit` datagrams. */
  drain(
    limit: number,
    each?: (message: Message) => void,
  ): { readonly lost: boolean; readonly more: boolean } {
    let lost = false;
    for (let count = 0; count < limit; count++) {
      const datagram = this.read();
      if (datagram === "none") return { lost, more: false };
      if (datagram === "lost") lost = true;
      else if (each !== undefined) for (const message of readMessages(datagram)) each(message);
    }
    return { lost, more: true };
  }

  /** Sends messages and passes on each answer. Returns the first error number, or 0. */
  exchange(datagram: Buffer, answer?: (message: Message) => void): number {
    this.#send(datagram);
    let code = 0;
    const { lost } = this.drain(Infinity, (message) => {
      code ||= statusOf(message) ?? 0;
      answer?.(message);
    });
    return lost ? errno.noBuffer : code;
  }

  /** {@link exchange} for one message. */
  call(type: number, flags: number, body: Buffer, answer?: (message: Message) => void): number {
    return this.exchange(writeMessage(type, flag.request | flags, 0, 0, body), answer);
  }

  /**
   * The answer to a request with the dump or the acknowledge flag, one datagram at a time. The last message is the status. A
   * caller that stops reading has stopped the kernel's work. Throws a NetlinkError if the kernel refuses.
   */
  *parts(type: number, flags: number, body: Buffer, what: string): Generator<readonly Message[]> {
    // The rest of an abandoned dump.
    this.drain(Infinity);
    this.#send(writeMessage(type, flag.request | flags, 0, 0, body));
    for (let status: number | undefined; status === undefined;) {
      const part = this.read();
      if (typeof part === "string") throw new Error(`${what}: the kernel's answer is incomplete`);
      const messages = readMessages(part);
      for (const message of messages) status ??= statusOf(message);
      check(status ?? 0, what);
      yield messages;
    }
  }

  /** The socket's netlink port. Notifications of its changes carry it. */
  port(): number {
    let own = 0;
    this.call(messageType.nothing, flag.acknowledge, Buffer.alloc(0), ({ port }) => (own = port));
    return own;
  }

  #send(datagram: Buffer): void {
    if (socketCalls.send(this.fd, datagram, datagram.length, 0) < 0)
      throw failure("send a netlink request");
  }

  [Symbol.dispose](): void {
    if (this.fd >= 0) socketCalls.close(this.fd);
    this.fd = -1;
  }
}

/** The error number or 0 of a message that ends an answer. */
function statusOf({ type, body }: Message): number | undefined {
  if (type !== messageType.error && type !== messageType.done) return undefined;
  return body.length < 4 ? 0 : Math.abs(body.readInt32LE(0));
}

/** Throws for an error number that is not expected. */
export function check(code: number, what: string, expected: readonly number[] = []): void {
  if (code !== 0 && !expected.includes(code)) throw new NetlinkError(code, what);
}

const failure = (what: string): BrokerError =>
  new BrokerError("system-failure", `cannot ${what} (errno ${lastErrno()})`, {
    hint: "the broker needs CAP_NET_ADMIN and AF_NETLINK; check the unit's restrictions",
  });
