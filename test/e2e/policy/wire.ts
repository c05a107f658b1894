// Real TCP, UDP and DNS for the policy tests. Every socket belongs to the test's process, so a probe starts no program.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type Socket, connect, createServer } from "node:net";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";

export type End = { readonly namespace: NetworkNamespace };
export type Protocol = "tcp" | "udp";
/** `refused`: the sender got an error. `silent`: it got nothing. */
export type Outcome = "answered" | "refused" | "silent";

export const PORTS = [22, 80, 443, 5005] as const;
/** No test expects this long a silence. */
const SILENCE_MS = 20_000;
const ignore = () => undefined;

/** Node opens a socket one tick after the call. Ticks run in order, so nothing else runs between these two. */
function inside<T>({ namespace }: End, open: () => T): T {
  let entered: Disposable;
  process.nextTick(() => (entered = enterNamespace(namespace.path)));
  try {
    using _now = enterNamespace(namespace.path);
    return open();
  } finally {
    process.nextTick(() => entered[Symbol.dispose]());
  }
}

export function udpSocket(end: End, address: string, port = 0) {
  const ipv6Only = address.includes(":");
  const socket = createSocket({ type: ipv6Only ? "udp6" : "udp4", ipv6Only });
  return inside(end, () => socket.bind(port, address));
}

/** Every datagram that an echo server has received. */
const arrived = new Set<string>();

/** Echoes TCP and UDP on {@link PORTS} of each address. */
export async function serveEchoes(end: End, addresses: readonly string[]): Promise<Disposable> {
  const connections = new Set<Socket>();
  const sockets = addresses.flatMap((host) =>
    PORTS.flatMap((port) => {
      const udp = udpSocket(end, host, port).on("message", (text, peer) => {
        arrived.add(text.toString());
        udp.send(text, peer.port, peer.address, ignore);
      });
      const tcp = createServer((peer) => connections.add(peer.on("error", ignore).pipe(peer)));
      return [udp, inside(end, () => tcp.listen({ port, host, ipv6Only: host === "::" }))];
    }),
  );
  await Promise.all(sockets.map((socket) => once(socket, "listening")));
  return {
    [Symbol.dispose]() {
      for (const socket of sockets) socket.close();
      for (const connection of connections) connection.destroy();
    },
  };
}

export interface Flow extends Disposable {
  /** Sends until the echo or an error comes. Throws if a datagram arrived although its sender was refused. */
  exchange(limit?: number): Promise<Outcome>;
}

let sent = 0;

export function openFlow(from: End, protocol: Protocol, host: string, port: number): Flow {
  let settle: (outcome: Outcome) => void = ignore;
  let [text, hasFailed] = ["", false];
  const hear = (answer: Buffer) => answer.toString().includes(text) && settle("answered");
  const fail = () => settle("refused");
  // A port of its own keeps the flow out of an earlier one's conntrack entry.
  const udp = () =>
    udpSocket(from, host.includes(":") ? "::" : "0.0.0.0", 10_000 + (++sent % 20_000));
  const socket = protocol === "tcp" ? inside(from, () => connect({ host, port })) : udp();
  socket.on("error", () => ((hasFailed = protocol === "tcp"), fail()));
  socket.on("data", hear).on("message", hear);
  const connected =
    "write" in socket
      ? undefined
      : new Promise((resolve) =>
          socket.once("listening", () => socket.connect(port, host, () => resolve(0))),
        );
  return {
    async exchange(limit = SILENCE_MS) {
      if (hasFailed) return "refused";
      const outcome = new Promise<Outcome>((resolve) => (settle = resolve));
      await connected;
      text = `<${++sent}>`;
      const send = () =>
        "write" in socket ? socket.write(text) : socket.send(text, (error) => error && fail());
      send();
      const resend = protocol === "udp" ? setInterval(send, 250) : undefined;
      const timer = setTimeout(() => settle("silent"), limit);
      const result = await outcome;
      clearInterval(resend);
      clearTimeout(timer);
      if (result !== "answered" && arrived.has(text))
        throw new Error(`a datagram reached ${host}:${port}, and was ${result}`);
      return result;
    },
    [Symbol.dispose]: () => void ("write" in socket ? socket.destroy() : socket.close()),
  };
}

/** One new connection. */
export async function probe(
  from: End,
  protocol: Protocol,
  host: string,
  port: number,
  limit?: number,
): Promise<Outcome> {
  using flow = openFlow(from, protocol, host, port);
  return await flow.exchange(limit);
}
