// The sockets of the server: one for this machine's root, one with TLS for the others; and how both end without losing an answer.

import { type Server, type ServerOptions, type ServerResponse, createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { Socket } from "node:net";
import { type SocketOwner, listenOnSocket } from "#api/socket-file.ts";
import { BrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { refuseUnparsed } from "#io/http.ts";
import { closeServer, listenOnPort } from "#io/listener.ts";
import { Bag } from "./bag.ts";
import type { Listener } from "./front.ts";
import {
  BODY_LIMIT,
  HANDSHAKE_LIMIT,
  HEADER_LIMIT,
  IDLE_LIMIT,
  MAX_CONNECTIONS,
  MAX_HEADER_BYTES,
} from "./limits.ts";
import type { Trust } from "./read-trust.ts";
import { unparsedStatus } from "./status.ts";
import type { Strangers } from "./strangers.ts";

/** How long requests that are under way may take once the server is to end. */
const DRAIN_LIMIT = 10 * SECOND;
/** How often connections that have become idle are closed meanwhile. */
const CLOSE_IDLE_EVERY = 20;

const options: ServerOptions = {
  maxHeaderSize: MAX_HEADER_BYTES,
  headersTimeout: HEADER_LIMIT,
  requestTimeout: BODY_LIMIT,
  keepAliveTimeout: IDLE_LIMIT,
  connectionsCheckingInterval: SECOND,
};
const owner: SocketOwner = {
  name: "a server",
  flag: "--serve-socket",
  hint: "stop it (systemctl stop cocoon-net-serve), or give this one another --serve-socket and --state-dir",
};

export interface Listeners {
  /** Undefined where there is no TLS; of interest when port 0 was asked for. */
  readonly port: number | undefined;
  /** Takes other certificates for the connections to come. Throws what Node says of a pair that is none. */
  secure(trust: Trust): void;
  /** Takes no more connections, and resolves when every request that came has its answer, or has had its time. */
  drain(): Promise<void>;
}

export async function startListeners(asked: {
  readonly socket: string;
  readonly tls: { readonly host: string; readonly port: number } | undefined;
  readonly trust: Trust;
  readonly strangers: Pick<Strangers, "enter">;
  readonly listener: Listener;
  readonly trouble: (error: BrokerError) => void;
}): Promise<Listeners & Disposable> {
  const answering = new Bag<ServerResponse>();
  let draining = false;
  const listener: Listener = (request, response) => {
    response.once("close", answering.add(response));
    if (draining) response.setHeader("Connection", "close");
    asked.listener(request, response);
  };
  const local = createServer(options, listener);
  const tls = asked.tls && createTlsServer({ ...options, ...secureOptions(asked.trust) }, listener);
  const servers: readonly Server[] = tls === undefined ? [local] : [local, tls];
  for (const server of servers) {
    server.maxConnections = MAX_CONNECTIONS;
    refuseUnparsed(server, (error, socket) => {
      const hasBegun = (response: ServerResponse) =>
        response.socket === socket && response.headersSent;
      return answering.values().some(hasBegun) ? undefined : unparsedStatus(error);
    });
  }
  tls?.on("connection", (socket: Socket) => asked.strangers.enter(socket));
  // TLS first: whoever finds the socket finds a server that is whole.
  const port = tls && asked.tls && (await listenOnPort(tls, asked.tls, cannotListen));
  const removeFile = await listenOnSocket(local, asked.socket, owner).catch((error: unknown) => {
    tls?.close();
    throw error;
  });
  for (const server of servers)
    server.on("error", ({ message }) => asked.trouble(new BrokerError("system-failure", message)));
  return {
    port,
    secure: (trust) => tls?.setSecureContext(secureOptions(trust)),
    async drain() {
      draining = true;
      removeFile();
      for (const response of answering.values())
        if (!response.headersSent) response.setHeader("Connection", "close");
      await Promise.all(servers.map(end));
    },
    [Symbol.dispose]() {
      removeFile();
      for (const server of servers) server.close().closeAllConnections();
    },
  };
}

/** A certificate that nobody vouches for does not end the handshake: a token may say who its bearer is. */
const secureOptions = ({ server, ca }: Trust) => ({
  cert: server.certificate,
  key: server.key,
  ca: [...ca],
  requestCert: true,
  rejectUnauthorized: false,
  handshakeTimeout: HANDSHAKE_LIMIT,
  minVersion: "TLSv1.2" as const,
});

const cannotListen = (why: string, cause: Error): BrokerError =>
  new BrokerError("system-failure", `cannot listen on ${why}`, {
    hint: 'choose another address with --listen, or --listen "" for the socket alone',
    cause,
  });

async function end(server: Server): Promise<void> {
  const idle = setInterval(() => server.closeIdleConnections(), CLOSE_IDLE_EVERY);
  await closeServer(server, DRAIN_LIMIT);
  clearInterval(idle);
}
