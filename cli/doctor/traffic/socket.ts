// Non-blocking IPv4 sockets in a chosen namespace. Node has no ICMP socket, and opens its others only in a later tick.

import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import koffi from "koffi";
import { type Ip, ipv4FromUint, ipv4ToUint } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import type { Namespace } from "./namespace.ts";

const libc = koffi.load("libc.so.6");
const call = (signature: string) => libc.func(signature) as (...values: unknown[]) => number;
const calls = {
  socket: call("int socket(int, int, int)"),
  bind: call("int bind(int, const void *, uint32_t)"),
  listen: call("int listen(int, int)"),
  connect: call("int connect(int, const void *, uint32_t)"),
  getsockname: call("int getsockname(int, void *, void *)"),
  setsockopt: call("int setsockopt(int, int, int, const void *, uint32_t)"),
  getsockopt: call("int getsockopt(int, int, int, void *, void *)"),
  sendto: call("int64_t sendto(int, const void *, size_t, int, const void *, uint32_t)"),
  recvfrom: call("int64_t recvfrom(int, void *, size_t, int, void *, void *)"),
  close: call("int close(int)"),
};

const AF_INET = 2;
const CLOEXEC_NONBLOCK = 0o2000000 | 0o4000;
/** Type and protocol. */
const KINDS = { tcp: [1, 0], udp: [2, 0], icmp: [3, 1] } as const;
const ints = (...values: number[]): Buffer => Buffer.from(Int32Array.from(values).buffer);
/** Level, name and value. */
const OPTIONS = {
  broadcast: [1, 6, ints(1)],
  resetOnClose: [1, 13, ints(1, 0)],
  onEth0: [1, 25, Buffer.from("eth0\0")],
  dontFragment: [0, 10, ints(2)],
} as const;
/** Level and name. */
const IP_MTU = [0, 14] as const;
const ADDRESS_BYTES = 16;
const LARGEST_PACKET = 65_535;
const POLL: Millis = 4;
/** Reversed, so that EAGAIN wins over its synonym. */
const ERRNO_NAMES = new Map(
  Object.entries(constants.errno)
    .map(([name, number]) => [number, name] as const)
    .toReversed(),
);
const received = Buffer.alloc(LARGEST_PACKET);

export type Protocol = keyof typeof KINDS;
export interface SocketAddress {
  readonly ip: Ip;
  readonly port: number;
}
export interface Datagram {
  readonly bytes: Buffer;
  readonly from: SocketAddress;
}
/** The name of an errno, such as `ECONNREFUSED`. */
export type SocketError = string;

export class Socket implements Disposable {
  readonly #file: number;

  constructor(namespace: Namespace, protocol: Protocol, ...options: (keyof typeof OPTIONS)[]) {
    const [type, number] = KINDS[protocol];
    this.#file = namespace.inside(() =>
      required("socket", calls.socket(AF_INET, type | CLOEXEC_NONBLOCK, number)),
    );
    for (const [level, name, value] of options.map((option) => OPTIONS[option]))
      required("setsockopt", calls.setsockopt(this.#file, level, name, value, value.length));
  }

  /** Returns the port. 0 lets the kernel choose it. */
  bind(port = 0): number {
    const address = encode({ ip: ipv4FromUint(0), port });
    required("bind", calls.bind(this.#file, address, ADDRESS_BYTES));
    required("getsockname", calls.getsockname(this.#file, address, ints(ADDRESS_BYTES)));
    return address.readUInt16BE(2);
  }

  listen(): void {
    required("listen", calls.listen(this.#file, 1));
  }

  /** Undefined while the handshake lasts. Call it again to learn the outcome. */
  connect(to: SocketAddress): true | SocketError | undefined {
    const error = errorOf(calls.connect(this.#file, encode(to), ADDRESS_BYTES));
    if (error === "EINPROGRESS" || error === "EALREADY") return undefined;
    return error === undefined || error === "EISCONN" ? true : error;
  }

  /** What the kernel has learned about the path of a connected socket. */
  pathMtu(): number {
    const mtu = ints(0);
    required("getsockopt", calls.getsockopt(this.#file, ...IP_MTU, mtu, ints(mtu.length)));
    return mtu.readInt32LE();
  }

  send(bytes: Uint8Array, to: SocketAddress): SocketError | undefined {
    return errorOf(calls.sendto(this.#file, bytes, bytes.length, 0, encode(to), ADDRESS_BYTES));
  }

  /** The next datagram that `wanted` accepts. Undefined when none waits. */
  receive(wanted: (bytes: Buffer) => boolean = () => true): Datagram | SocketError | undefined {
    const from = Buffer.alloc(ADDRESS_BYTES);
    for (;;) {
      const size = ints(ADDRESS_BYTES);
      const length = calls.recvfrom(this.#file, received, received.length, 0, from, size);
      const error = errorOf(length);
      if (error !== undefined) return error === "EAGAIN" ? undefined : error;
      const bytes = Buffer.from(received.subarray(0, length));
      if (wanted(bytes))
        return {
          bytes,
          from: { ip: ipv4FromUint(from.readUInt32BE(4)), port: from.readUInt16BE(2) },
        };
    }
  }

  [Symbol.dispose](): void {
    calls.close(this.#file);
  }
}

/** The first defined result of `look` within the limit. The last look follows the limit, so a stalled process misses nothing. */
export async function poll<Result>(
  limit: Millis,
  look: () => Result | undefined | Promise<Result | undefined>,
): Promise<Result | undefined> {
  const end = performance.now() + limit;
  for (;;) {
    const isLast = performance.now() >= end;
    const result = await look();
    if (result !== undefined || isLast) return result;
    await sleep(POLL);
  }
}

function encode({ ip, port }: SocketAddress): Buffer {
  const address = Buffer.alloc(ADDRESS_BYTES);
  address.writeUInt16LE(AF_INET, 0);
  address.writeUInt16BE(port, 2);
  address.writeUInt32BE(ipv4ToUint(ip), 4);
  return address;
}

const errorOf = (result: number): SocketError | undefined =>
  result < 0 ? (ERRNO_NAMES.get(koffi.errno()) ?? `errno ${koffi.errno()}`) : undefined;

function required(name: string, result: number): number {
  const error = errorOf(result);
  if (error === undefined) return result;
  throw new BrokerError("system-failure", `cannot open a probe's socket: ${name} gave ${error}`, {
    hint: "run doctor --traffic as root",
  });
}
