// Real TCP and UDP between the ends. All sockets belong to the test's process, so a probe starts no program.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type Socket, connect, createServer } from "node:net";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { GLOBAL, type Prefix, inIpv4, inIpv6 } from "./ipv6.ts";
import type { Outcome } from "./model.ts";
import { type End, OPEN_PORT, PORT, type Path, isGuest } from "./table.ts";

/** Two full packets at the largest MTU, in each direction. */
const STREAM_BYTES = 18_000;
const UDP_HEADERS = { 4: 28, 6: 48 };
/** The first datagram may only discover the path's MTU. */
const RESEND_MS = 250;

/** An end that is up and answers. */
export type Station = Disposable & {
  readonly namespace: NetworkNamespace;
  readonly mtu: number;
  /** The probes whose datagrams arrived. */
  readonly heard: Set<string>;
};

/** Node opens a socket one tick after the call. Ticks run in order, so nothing else runs between these two. */
function inside<T>(namespace: NetworkNamespace, open: () => T): T {
  let entered: Disposable;
  process.nextTick(() => (entered = enterNamespace(namespace.path)));
  try {
    using _now = enterNamespace(namespace.path);
    return open();
  } finally {
    process.nextTick(() => entered[Symbol.dispose]());
  }
}

/** A refused or unreachable path is a result, which the missing answer already tells. */
const ignore = (): void => undefined;

export function udpSocket(namespace: NetworkNamespace, port = 0, address = "0.0.0.0") {
  const ipv6Only = address.includes(":");
  const socket = createSocket({
    type: ipv6Only ? "udp6" : "udp4",
    ipv6Only,
    recvBufferSize: 1 << 20,
  });
  return inside(namespace, () => socket.bind(port, address));
}

/** Answers each request with the end's name and the sender's address, padded to the request's size. */
export async function openStation(
  end: End,
  namespace: NetworkNamespace,
  mtu: number,
  ipv6 = false,
): Promise<Station> {
  const heard = new Set<string>();
  const connections = new Set<Socket>();
  // Only a socket without an address hears broadcasts.
  const addresses = isGuest(end)
    ? ["0.0.0.0", "::"]
    : [...new Set([end.address, inIpv6(end.address), inIpv6(end.address, GLOBAL)])];
  const places = addresses
    .slice(0, ipv6 ? undefined : 1)
    .flatMap((address) => (end.ports ?? [PORT, OPEN_PORT]).map((port) => ({ address, port })));
  const sockets = places.flatMap(({ address, port }) => {
    const udp = udpSocket(namespace, port, address).on("message", (request, peer) => {
      heard.add(request.toString("latin1").trimEnd());
      const answer = `${end.name}=${peer.address}`.padEnd(request.length);
      udp.send(answer, peer.port, peer.address, ignore);
    });
    const tcp = createServer((peer) => {
      let received = 0;
      connections.add(peer.on("error", ignore).on("close", () => connections.delete(peer)));
      peer.on("data", ({ length }) => {
        received += length;
        if (received === STREAM_BYTES)
          peer.write(`${end.name}=${peer.remoteAddress}`.padEnd(STREAM_BYTES));
      });
    });
    return [
      udp,
      inside(namespace, () => tcp.listen({ port, host: address, ipv6Only: address === "::" })),
    ];
  });
  await Promise.all(sockets.map((socket) => once(socket, "listening")));
  return {
    namespace,
    mtu,
    heard,
    [Symbol.dispose]() {
      for (const socket of sockets) socket.close();
      for (const connection of connections) connection.destroy();
    },
  };
}

export type Probe = {
  isAnswered(): boolean;
  /** Closes the probe and tells what happened so far. */
  end(): Outcome;
};

let probes = 0;

function onWire(path: Path, prefix: Prefix | undefined): Path {
  const { family, way, from, address, source } = path;
  if (family === 4) return path;
  if (way === "broadcast")
    return { ...path, address: "ff02::1", source: inIpv6(from.address, prefix) };
  return {
    ...path,
    address: inIpv6(address, prefix),
    ...(source && { source: inIpv6(source, prefix) }),
  };
}

export function startProbe(path: Path, from: Station, to: Station, prefix?: Prefix): Probe {
  let outcome: Outcome | undefined;
  const hear = (answer: string): void => {
    const [name, source = ""] = answer.trimEnd().split("=");
    if (name === path.to.name)
      outcome = `from ${path.family === 4 ? source : inIpv4(source, prefix)}`;
  };
  const close = (path.protocol === "tcp" ? sendStream : sendDatagrams)(
    onWire(path, prefix),
    from,
    to,
    hear,
  );
  return {
    isAnswered: () => outcome !== undefined,
    end() {
      const arrived = close();
      return outcome ?? (arrived ? "no reply" : "dropped");
    },
  };
}

/** Returns a function that closes the socket and tells whether the request arrived. */
type Send = (path: Path, from: Station, to: Station, hear: (text: string) => void) => () => boolean;

const sendStream: Send = ({ address, port, source }, from, _, hear) => {
  let connected = false;
  let answer = "";
  const socket = inside(from.namespace, () =>
    connect({ host: address, port, ...(source && { localAddress: source }) }),
  );
  socket.on("error", ignore).on("connect", () => {
    connected = true;
    socket.write(Buffer.alloc(STREAM_BYTES));
  });
  socket.setEncoding("latin1").on("data", (part: string) => {
    answer += part;
    if (answer.length === STREAM_BYTES) hear(answer);
  });
  return () => {
    socket.destroy();
    return connected;
  };
};

const sendDatagrams: Send = ({ address, port, source, way, family }, from, to, hear) => {
  const id = String((probes += 1));
  const request = id.padEnd(Math.min(from.mtu, to.mtu) - UDP_HEADERS[family]);
  // A port of its own keeps the probe out of an earlier probe's conntrack entry.
  const socket = udpSocket(
    from.namespace,
    10_000 + (probes % 20_000),
    source ?? (family === 6 ? "::" : undefined),
  );
  const send = (): void => socket.send(request, port, address, ignore);
  const resend = setInterval(send, RESEND_MS);
  socket.on("listening", () => {
    socket.setBroadcast(way === "broadcast");
    send();
  });
  socket.on("message", (answer, peer) => {
    // A client ignores an answer from an address that it did not ask.
    const isAsked = way === "broadcast" || (peer.address === address && peer.port === port);
    if (isAsked && answer.length === request.length) hear(answer.toString("latin1"));
  });
  return () => {
    clearInterval(resend);
    socket.close();
    return to.heard.has(id);
  };
};
