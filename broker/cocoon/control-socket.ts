// The Go version's control socket. It has one route, DELETE /v1/leases/{MAC}, which vk-cocoon calls after it deletes a VM.

import { type IncomingMessage, type ServerResponse, createServer } from "node:http";
import { unescape } from "node:querystring";
import { MAX_BODY_BYTES } from "#api/contract.ts";
import { type SocketOwner, listenOnSocket } from "#api/socket-file.ts";
import { type Mac, parseMac } from "#core/address/address.ts";
import { asksDryRun, entriesOfBody } from "#core/dry-run.ts";
import { asError, inWords } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { readRequest } from "#io/http.ts";
import { closeServer } from "#io/listener.ts";

const PREFIX = "/v1/leases/";
const MAX_CONNECTIONS = 1_024;
const OWNER: SocketOwner = {
  name: "another process",
  flag: "--control-socket",
  hint: "stop that process, or choose another path with --control-socket",
};

export interface ControlSocketOptions {
  readonly path: string;
  /** Ends the MAC's lease, if it has one, and calls `reply` once that is durable. */
  readonly release: (mac: Mac, reply: () => void) => Promise<void>;
  readonly onError: (error: Error) => void;
}

export async function openControlSocket(options: ControlSocketOptions): Promise<AsyncDisposable> {
  const limits = { headersTimeout: 5 * SECOND, requestTimeout: 15 * SECOND };
  const server = createServer(limits, (request, response) => {
    // Go does not repeat a DELETE that meets an idle connection as the server closes it.
    response.setHeader("Connection", "close");
    answer(options, request, response).catch((thrown: unknown) => {
      options.onError(asError(thrown));
      if (!response.headersSent)
        refuse(response, 500, `the lease was not released: ${inWords(thrown)}`);
    });
  });
  server.maxConnections = MAX_CONNECTIONS;
  const remove = await listenOnSocket(server, options.path, OWNER);
  server.on("error", options.onError);
  return {
    async [Symbol.asyncDispose]() {
      remove();
      await closeServer(server, SECOND);
    },
  };
}

async function answer(
  { release }: ControlSocketOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const [path = "", query] = (request.url ?? "").split("?");
  const usage = `this socket serves only DELETE ${PREFIX}{MAC}`;
  if (!path.startsWith(PREFIX)) return refuse(response, 404, usage);
  if (request.method !== "DELETE") return refuse(response.setHeader("Allow", "DELETE"), 405, usage);
  const mac = parseMac(unescape(path.slice(PREFIX.length)));
  if (mac === undefined)
    return refuse(response, 400, "invalid MAC address: give one such as 52:54:00:12:34:56");
  const unread = (): Error =>
    new Error(`the body is incomplete, or exceeds ${MAX_BODY_BYTES} bytes`);
  const body = String(await readRequest(request, MAX_BODY_BYTES, unread, unread));
  if (asksDryRun(new URLSearchParams(query)) || asksDryRun(entriesOfBody(body)))
    return refuse(response, 400, "nothing was released: this socket has no dry run");
  await release(mac, () => void response.writeHead(204).end());
}

function refuse(response: ServerResponse, status: number, reason: string): void {
  response.writeHead(status, { "Content-Type": "text/plain; charset=utf-8" }).end(`${reason}\n`);
}
