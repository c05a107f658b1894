// Non-blocking IP sockets in a chosen namespace. Node has no ICMP socket, and opens its others only in a later tick.

import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { CLOEXEC, NONBLOCK, int32, socketCalls as calls } from "#broker/linux/libc.ts";
import { lastErrno } from "#io/libc-call.ts";
import { ipBytes, readIp } from "#broker/linux/netlink/route-codec.ts";
import { type Family, type Ip, ip as toIp } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import type { Namespace } from "./namespace.ts";

/** The numbers of each family. `at` is the address's place in a struct sockaddr; `level` and the rest are for socket options. */
const FAMILIES = {
  4: { domain: 2, any: toIp("0.0.0.0"), at: [4, 8], icmp: 1, level: 0, discover: 10, mtu: 14 },
  6: { domain: 10, any: toIp("::"), at: [8, 24], icmp: 58, level: 41, discover: 23, mtu: 24 },
} as const;
const KINDS = { tcp: 1, udp: 2, icmp: 3 } as const;
/** Level, name and value. */
const OPTIONS = {
  broadcast: [1, 6, int32(1)],
  resetOnClose: [1, 13, Buffer.concat([int32(1), int32(0)])],
  onEth0: [1, 25, Buffer.from("eth0\0")],
} as const;
const DONT_FRAGMENT = int32(2);
/** Of a struct sockaddr_in6. IPv4 calls ignore the surplus. */
const ADDRESS_BYTES = 28;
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
export type SocketOption = keyof typeof OPTIONS | "dontFragment" | "ipv6";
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
  readonly #family: (typeof FAMILIES)[Family];

  constructor(namespace: Namespace, protocol: Protocol, ...options: readonly SocketOption[]) {
    const family = FAMILIES[options.includes("ipv6") ? 6 : 4];
    const [type, number] = [KINDS[protocol], protocol === "icmp" ? family.icmp : 0];
    const known = {
      ...OPTIONS,
      dontFragment: [family.level, family.discover, DONT_FRAGMENT] as const,
    };
    this.#family = family;
    this.#file = namespace.inside(() =>
      required("socket", calls.socket(family.domain, type | CLOEXEC | NONBLOCK, number)),
    );
    for (const [level, name, value] of options
      .filter((one) => one !== "ipv6")
      .map((one) => known[one]))
      required("setsockopt", calls.setsockopt(this.#file, level, name, value, value.length));
  }

  /** Returns the port. 0 lets the kernel choose it. */
  bind(port = 0): number {
    const address = this.#encode({ ip: this.#family.any, port });
    required("bind", calls.bind(this.#file, address, ADDRESS_BYTES));
    required("getsockname", calls.getsockname(this.#file, address, int32(ADDRESS_BYTES)));
    return address.readUInt16BE(2);
  }

  listen(): void {
    required("listen", calls.listen(this.#file, 1));
  }

  /** Undefined while the handshake lasts. Call it again to learn the outcome. */
  connect(to: SocketAddress): true | SocketError | undefined {
    const error = errorOf(calls.connect(this.#file, this.#encode(to), ADDRESS_BYTES));
    if (error === "EINPROGRESS" || error === "EALREADY") return undefined;
    return error === undefined || error === "EISCONN" ? true : error;
  }

  /** What the kernel has learned about the path of a connected socket. */
  pathMtu(): number {
    const mtu = int32(0);
    required(
      "getsockopt",
      calls.getsockopt(this.#file, this.#family.level, this.#family.mtu, mtu, int32(mtu.length)),
    );
    return mtu.readInt32LE();
  }

  send(bytes: Uint8Array, to: SocketAddress): SocketError | undefined {
    return errorOf(
      calls.sendto(this.#file, bytes, bytes.length, 0, this.#encode(to), ADDRESS_BYTES),
    );
  }

  /** The next datagram that `wanted` accepts. Undefined when none waits. */
  receive(wanted: (bytes: Buffer) => boolean = () => true): Datagram | SocketError | undefined {
    const from = Buffer.alloc(ADDRESS_BYTES);
    for (;;) {
      const size = int32(ADDRESS_BYTES);
      const length = calls.recvfrom(this.#file, received, received.length, 0, from, size);
      const error = errorOf(length);
      if (error !== undefined) return error === "EAGAIN" ? undefined : error;
      const bytes = Buffer.from(received.subarray(0, length));
      if (wanted(bytes))
        return {
          bytes,
          from: {
            ip: readIp(from.subarray(...this.#family.at)) ?? this.#family.any,
            port: from.readUInt16BE(2),
          },
        };
    }
  }

  [Symbol.dispose](): void {
    calls.close(this.#file);
  }

  #encode({ ip, port }: SocketAddress): Buffer {
    const address = Buffer.alloc(ADDRESS_BYTES);
    address.writeUInt16LE(this.#family.domain, 0);
    address.writeUInt16BE(port, 2);
    address.set(ipBytes(ip), this.#family.at[0]);
    return address;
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

const errorOf = (result: number): SocketError | undefined =>
  result < 0 ? (ERRNO_NAMES.get(lastErrno()) ?? `errno ${lastErrno()}`) : undefined;

function required(name: string, result: number): number {
  const error = errorOf(result);
  if (error === undefined) return result;
  throw new BrokerError("system-failure", `cannot open a probe's socket: ${name} gave ${error}`, {
    hint: "run doctor --traffic as root",
  });
}
