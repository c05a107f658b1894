// The broker's API: HTTP/1.1 on a Unix socket that only root may open.

import type { IncomingMessage, ServerResponse } from "node:http";
import * as z from "zod/mini";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { MAX_BODY_BYTES, confirmRequest, fsckRequest, labelRequest } from "#api/contract.ts";
import { type EventStreams, createEventStreams } from "#api/event-stream.ts";
import { bodyTooLarge, sendError, sendJson, sendLists, sendWhole } from "./exchange.ts";
import type { ApiHandlers, ForgetWish } from "./handlers.ts";
import { type Limits, createLimitedServer, refusal } from "./limits.ts";
import {
  type OperatorHandlers,
  blockRequestOf,
  removalRequestOf,
  historyQueryOf,
} from "./operator-routes.ts";
import { inputOf, readAction } from "./request-input.ts";
import { switchOf } from "./request-keys.ts";
import { type RouteMatch, findRoute, routes } from "./routes.ts";
import { readIp } from "./vm-input.ts";
import { listenOnSocket } from "#api/socket-file.ts";
import { closeServer, sendText } from "#io/listener.ts";

/** The plugin treats a refused connection like a broker that is down, and confirms on the idle connection of its call. */
const LIMITS: Limits = {
  connections: 1_024,
  headerBytes: 16 * 1024,
  headerTime: 5_000,
  requestTime: 15_000,
  idleTime: 30_000,
};
/** How long open requests may take to end when the server closes. */
const CLOSE_LIMIT_MS = 2_000;

export interface ApiServer extends AsyncDisposable {
  /** Path of the socket. */
  readonly path: string;
}

/** Starts to listen; resolves when connections are accepted. `onError` hears of what no client can be told. */
export async function startApiServer(options: {
  readonly path: string;
  readonly handlers: ApiHandlers & OperatorHandlers;
  readonly onError: (error: BrokerError) => void;
}): Promise<ApiServer> {
  const streams = createEventStreams(options.handlers);
  const server = createLimitedServer(LIMITS, (request, response) => {
    // Without Date, Connection and Keep-Alive, which tell a client on this machine nothing: less to write and to read.
    response.sendDate = false;
    response.removeHeader("Connection");
    serve(options.handlers, streams, request, response).catch((thrown: unknown) => {
      const error = toBrokerError(thrown);
      if (error.code === "internal") options.onError(error);
      sendError(request, response, error);
    });
  });
  const remove = await listenOnSocket(server, options.path);
  server.on("error", (error) => options.onError(toBrokerError(error)));
  return {
    path: options.path,
    async [Symbol.asyncDispose]() {
      streams.close();
      remove();
      await closeServer(server, CLOSE_LIMIT_MS);
    },
  };
}

async function serve(
  handlers: ApiHandlers & OperatorHandlers,
  streams: EventStreams,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  refuseBrowsers(request);
  const match = findRoute(request.method ?? "", request.url ?? "");
  if (match.kind === "unknown") {
    const message = `there is no ${(request.url ?? "").slice(0, 200)} here`;
    const hint = `known paths: ${routes.map((route) => route.path).join(" ")}`;
    return sendJson(response, 404, refusal(message, hint));
  }
  if (match.kind === "wrong-method") {
    response.setHeader("Allow", match.allowed.join(", "));
    const message = `${request.method} is not allowed on this path`;
    return sendJson(response, 405, refusal(message, `use ${match.allowed.join(" or ")}`));
  }
  if (Number(request.headers["content-length"] ?? 0) > MAX_BODY_BYTES) throw bodyTooLarge();
  await answer(handlers, streams, match, request, response);
}

async function answer(
  handlers: ApiHandlers & OperatorHandlers,
  streams: EventStreams,
  match: RouteMatch & { kind: "found" },
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (match.name === "cni")
    return handlers.cni(await readAction(request, match.query), (reply) =>
      sendWhole(response, reply),
    );
  if (match.name === "cniConfirm") {
    await handlers.cniConfirm(confirmToken(await readAction(request, match.query)));
    return void response.writeHead(204).end();
  }
  const { body, query } = await inputOf(match, request, response);
  switch (match.name) {
    case "settings":
      return sendJson(response, 200, { settings: handlers.settings() });
    case "status":
      return sendJson(response, 200, await handlers.status());
    case "leases":
      return sendLists(response, { leases: handlers.leases() });
    case "address":
      return sendJson(
        response,
        200,
        await handlers.address(readIp(match.argument), switchOf(query, "look") === true),
      );
    case "forgetLease":
      return handlers.forgetLease(readIp(match.argument), wishOf(query), (forgotten) =>
        sendWhole(response, forgotten),
      );
    case "reservations":
      return sendJson(response, 200, { reservations: handlers.reservations.list() });
    case "reserve":
      return handlers.reservations.add(body, (one) => sendWhole(response, one));
    case "unreserve":
      return handlers.reservations.remove(match.argument, (one) => sendWhole(response, one));
    case "vms":
      return sendJson(response, 200, { vms: handlers.reservations.vms.list() });
    case "importHosts":
      return handlers.reservations.importHosts(body, (all) => sendWhole(response, all));
    case "setVm":
      return handlers.reservations.vms.set(match.argument, body, (vm) => sendWhole(response, vm));
    case "removeVm":
      return handlers.reservations.vms.remove(match.argument, (vm) => sendWhole(response, vm));
    case "releaseVm":
      return handlers.reservations.vms.release(match.argument, (vm) => sendWhole(response, vm));
    case "attachVm":
      return handlers.vmPorts.attach(match.argument, match.port ?? "", body, (attached) =>
        sendWhole(response, attached),
      );
    case "detachVm":
    case "detachVmPort":
      return handlers.vmPorts.detach(match.argument, match.port, (vm) => sendWhole(response, vm));
    case "labelGuest":
      return handlers.labelGuest(readIp(match.argument), labelOf(body), (labelled) =>
        sendWhole(response, labelled),
      );
    case "events":
      return streams.open(response, switchOf(query, "replay") !== false);
    case "history":
      return sendLists(response, await handlers.history(historyQueryOf(query)));
    case "addBlock":
      return sendJson(response, 200, await handlers.addBlock(blockRequestOf(body)));
    case "removeBlock":
      return sendJson(response, 200, await handlers.removeBlock(removalRequestOf(body)));
    case "fsck":
      return sendJson(response, 200, await handlers.fsck(repairOf(body)));
    case "health":
      return sendHealth(response, handlers.health());
    case "ready":
      return sendHealth(response, handlers.ready());
    case "metrics":
      return sendText(
        response,
        200,
        "text/plain; version=0.0.4; charset=utf-8",
        await handlers.metrics(),
      );
    default:
      return match.name satisfies never;
  }
}

const sendHealth = (response: ServerResponse, health: { ok: boolean }): void =>
  sendJson(response, health.ok ? 200 : 503, health);

/** No web page has business here, whatever proxy it came through. */
function refuseBrowsers(request: IncomingMessage): void {
  const host = request.headers.host ?? "";
  const fromPage =
    request.headers.origin !== undefined || request.headers["sec-fetch-site"] !== undefined;
  if (!fromPage && (host === "" || host === "cocoon-net" || host === "localhost")) return;
  throw new BrokerError(
    "permission-denied",
    "requests from web pages or through proxies are refused",
    {
      details: `Host ${host}`,
      hint: "use cocoon-net, or curl --unix-socket with http://localhost/",
    },
  );
}

function confirmToken(body: unknown): string {
  const parsed = z.safeParse(confirmRequest, body);
  if (parsed.success) return parsed.data.confirm;
  throw new BrokerError("invalid-request", "the body has no `confirm` token", {
    hint: "send back the token that the ADD's answer carried",
  });
}

function repairOf(body: unknown): boolean {
  const parsed = z.safeParse(fsckRequest, body);
  if (parsed.success) return parsed.data.repair ?? false;
  throw new BrokerError("invalid-request", "`repair` is neither true nor false", {
    hint: 'send {"repair": false} to check without repairing',
  });
}

function labelOf(body: unknown): string {
  const parsed = z.safeParse(labelRequest, body);
  if (parsed.success) return parsed.data.vmID;
  throw new BrokerError(
    "invalid-request",
    "`vmID` is not a string of at most 253 printable characters",
    {
      hint: 'send {"vmID": "vm-7"}',
    },
  );
}

function wishOf(query: URLSearchParams): ForgetWish {
  const text = query.get("sequence");
  const force = switchOf(query, "force") === true;
  if (text === null) return { force };
  if (/^[0-9]{1,15}$/.test(text)) return { sequence: Number(text), force };
  throw new BrokerError("invalid-request", "`sequence` is not a number", {
    hint: "take it from the lease, or leave it out",
  });
}
