// Sends one request between two ends, and waits for its reply: a ping, a UDP datagram or a TCP handshake.

import { randomInt } from "node:crypto";
import { type Ip, ipFamily } from "#core/address/address.ts";
import type { Millis } from "#core/time.ts";
import type { Namespace } from "./namespace.ts";
import { ECHO } from "./packet.ts";
import { type Protocol, Socket, type SocketError, type SocketOption, poll } from "./socket.ts";

/** An end that this process controls: a probe, or the node. */
export interface Endpoint {
  readonly namespace: Namespace;
  readonly ip: Ip;
  readonly mtu: number;
  /** A probe's bridge port. */
  readonly link?: string | undefined;
  /** A probe's IPv6 address, or why it has none. */
  readonly ipv6?: Ip | Error | undefined;
}
/** An end that answers by itself: the gateway, or a server at `port`. */
export interface Remote {
  readonly ip: Ip;
  readonly port?: number;
}

export interface Exchange {
  readonly protocol: Protocol;
  /** The sender's port, or the ping's identifier. Chosen freely when absent. */
  readonly port?: number;
  /** Bytes of the whole IP packet. Absent for a small one. */
  readonly size?: number;
}

export interface Outcome extends Exchange {
  /** The sender's port, or the ping's identifier. It finds the packets in a trace. */
  readonly port: number;
  /** 0 for a ping. */
  readonly serverPort: number;
  /** Absent when the reply came. */
  readonly error?: SocketError | undefined;
}

export const NO_ANSWER: SocketError = "ETIMEDOUT";
/** IP and either UDP or ICMP. */
const HEADER_BYTES = { 4: 28, 6: 48 };
const SMALL = 64;
/** Each router on the way may report a smaller MTU. */
const MTU_TRIES = 4;

/** The outcome has the size that was sent last: a report of a smaller path MTU leads to a smaller packet. */
export async function exchange(
  from: Endpoint,
  to: Endpoint | Remote,
  what: Exchange,
  limit: Millis,
  tries = MTU_TRIES,
): Promise<Outcome> {
  const run = { tcp: handshake, udp: echo, icmp: ping }[what.protocol];
  const result = await run(
    from,
    to,
    limit,
    (what.size ?? SMALL) - HEADER_BYTES[ipFamily(to.ip)],
    what.port,
  );
  if (result.error !== "EMSGSIZE" || tries === 1) return { ...what, ...result };
  // A small ping is repeated too, because every ICMP socket receives the report about a large one.
  const smaller = what.size === undefined ? {} : { size: Math.min(what.size, pathMtu(from, to)) };
  return exchange(from, to, { ...what, ...smaller }, limit, tries - 1);
}

const socketAt = ({ namespace, ip }: Endpoint, protocol: Protocol, ...options: SocketOption[]) =>
  new Socket(namespace, protocol, ...options, ...(ipFamily(ip) === 6 ? ["ipv6" as const] : []));

function pathMtu(from: Endpoint, { ip }: Remote): number {
  using socket = socketAt(from, "icmp");
  socket.connect({ ip, port: 0 });
  return socket.pathMtu();
}

type Result = Pick<Outcome, "port" | "serverPort" | "error">;

const errorIn = (answer: unknown): SocketError | undefined =>
  typeof answer === "string" ? answer : answer === undefined ? NO_ANSWER : undefined;

async function handshake(
  from: Endpoint,
  to: Endpoint | Remote,
  limit: Millis,
  _bytes: number,
  wanted?: number,
): Promise<Result> {
  using server = "namespace" in to ? socketAt(to, "tcp") : undefined;
  const target = { ip: to.ip, port: server?.bind() ?? ("port" in to ? to.port : 0) };
  server?.listen();
  using client = socketAt(from, "tcp", "resetOnClose");
  const port = client.bind(wanted);
  return {
    port,
    serverPort: target.port,
    error: errorIn(await poll(limit, () => client.connect(target))),
  };
}

async function echo(
  from: Endpoint,
  to: Endpoint | Remote,
  limit: Millis,
  bytes: number,
  wanted?: number,
): Promise<Result> {
  if (!("namespace" in to)) throw new Error("UDP needs a probe at both ends");
  using server = socketAt(to, "udp", "dontFragment");
  using client = socketAt(from, "udp", "dontFragment");
  const [target, port] = [{ ip: to.ip, port: server.bind() }, client.bind(wanted)];
  // Only a connected socket reports ICMP errors.
  client.connect(target);
  const answer =
    client.send(Buffer.alloc(bytes), target) ??
    (await poll(limit, () => {
      const request = server.receive();
      if (typeof request === "object") server.send(request.bytes, request.from);
      return client.receive();
    }));
  return { port, serverPort: target.port, error: errorIn(answer) };
}

async function ping(
  from: Endpoint,
  { ip }: Remote,
  limit: Millis,
  bytes: number,
  id = randomInt(1, 0x8000),
): Promise<Result> {
  using socket = socketAt(from, "icmp", "dontFragment");
  const request = Buffer.alloc(8 + bytes);
  const family = ipFamily(ip);
  request.writeUInt8(ECHO[family].request, 0);
  // The checksum: every other word is zero, and this sum has no carry. The kernel computes that of ICMPv6.
  if (family === 4) request.writeUInt16BE(0xffff - ((ECHO[4].request << 8) + id), 2);
  request.writeUInt16BE(id, 4);
  const isReply = (packet: Buffer): boolean => {
    const icmp = packet.subarray(family === 4 ? (packet.readUInt8(0) & 0xf) * 4 : 0);
    return icmp.length >= 8 && icmp[0] === ECHO[family].reply && icmp.readUInt16BE(4) === id;
  };
  socket.connect({ ip, port: 0 });
  const answer =
    socket.send(request, { ip, port: 0 }) ?? (await poll(limit, () => socket.receive(isReply)));
  return { port: id, serverPort: 0, error: errorIn(answer) };
}
