// Serves the read-only page and its one data route. Pages poll, so the server does no work while none is open.

import { X509Certificate } from "node:crypto";
import { type IncomingMessage, type Server, createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { Socket } from "node:net";
import { type WebListener, isLoopback } from "#config/web-settings.ts";
import { BrokerError, asError, hasCode, inWords } from "#core/errors.ts";
import { refuseUnparsed } from "#io/http.ts";
import { escapeControls } from "#core/printable.ts";
import { listenOnPort } from "#io/listener.ts";
import { hasToken, isOwnHost, readSecret, readToken } from "./access.ts";
import { sharedResults } from "./shared-results.ts";
import { MAX_ROWS, type Query, ROWS_STEP, type View } from "./view.ts";

/** The bundled page. build.ts defines both. */
declare const PAGE_SCRIPT: string;
declare const PAGE_STYLE: string;

const MAX_CONNECTIONS = 64;
const MAX_OPEN_VIEWS = 16;
const MAX_WORD_LENGTH = 256;
const IDLE_MS = 30_000;
/** With the page's polling period, this keeps a view less than a second old. */
const SHARE_MS = 300;
const LIMITS = { maxHeaderSize: 16 * 1_024, headersTimeout: 5_000, requestTimeout: 5_000 };
const HEADERS = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "cross-origin-resource-policy": "same-origin",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cache-control": "no-store",
};
const HTML = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>cocoon-net</title><link rel="stylesheet" href="page.css"><script type="module" src="page.js"></script></head>
<body><noscript>This page needs JavaScript.</noscript></body></html>`;

export interface WebOptions extends WebListener {
  view(query: Query): Promise<View>;
  isGuest(address: string): boolean;
  warn(message: string): void;
}

export interface WebServer extends AsyncDisposable {
  readonly url: string;
}

type Reply = readonly [status: number, body: string, type?: string];

export async function startWebServer(options: WebOptions): Promise<WebServer> {
  const { host, tokenFile } = options;
  if (tokenFile !== undefined) await readToken(tokenFile);
  const { server, certificate } = await createListener(options);
  const warned = sharedResults<void>(60_000);
  const warn = (topic: string, text: string): void =>
    void warned(topic, async () => options.warn(`web page: ${text}`));
  const route = createRouter(options, certificate);
  const sockets = new Set<Socket>();
  server.maxConnections = MAX_CONNECTIONS;
  server.setTimeout(IDLE_MS);
  server.on("drop", () =>
    warn("drop", `refused a connection beyond the limit of ${MAX_CONNECTIONS}`),
  );
  server.on("connection", (socket: Socket) => {
    sockets.add(socket.once("close", () => sockets.delete(socket)));
    const peer = (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
    // With route_localnet, a neighbour can reach a loopback address.
    if (isLoopback(peer) || !(isLoopback(host) || options.isGuest(peer))) return;
    warn("peer", `refused a connection from ${peer}`);
    socket.destroy();
  });
  refuseUnparsed(server, (error) =>
    hasCode(error, "HPE_HEADER_OVERFLOW")
      ? [
          431,
          `"The request's headers exceed ${LIMITS.maxHeaderSize} bytes. Delete this site's cookies."`,
        ]
      : [
          hasCode(error, "ERR_HTTP_REQUEST_TIMEOUT") ? 408 : 400,
          '"The request is incomplete or invalid."',
        ],
  );
  server.on("request", (request, response) => {
    void route(request)
      .catch((thrown: unknown): Reply => {
        warn("failure", inWords(thrown));
        return [503, "The server cannot build the page. Its log has the reason."];
      })
      .then(([status, body, type = "text/plain"]) =>
        response
          .writeHead(status, { ...HEADERS, "content-type": `${type}; charset=utf-8` })
          .end(body),
      );
  });
  const port = await listenOnPort(
    server,
    options,
    (why) =>
      new BrokerError("system-failure", `the web page cannot listen on ${why}`, {
        hint: "choose another --web-addr",
      }),
  );
  server.on("error", (error) => warn("failure", error.message));
  return {
    url: `${certificate ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${port}/`,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
}

async function createListener({
  tls,
}: WebListener): Promise<{ server: Server; certificate?: X509Certificate }> {
  if (tls === undefined) return { server: createServer(LIMITS) };
  const [cert, key] = await Promise.all([readSecret(tls.cert), readSecret(tls.key)]);
  try {
    const server = createTlsServer({
      ...LIMITS,
      cert,
      key,
      handshakeTimeout: LIMITS.headersTimeout,
    });
    return { server, certificate: new X509Certificate(cert) };
  } catch (cause) {
    throw new BrokerError(
      "invalid-config",
      `the web page cannot use ${tls.cert} with ${tls.key}: ${asError(cause).message}`,
      {
        hint: "give a PEM certificate and its unencrypted key",
      },
    );
  }
}

function createRouter(
  options: WebOptions,
  certificate: X509Certificate | undefined,
): (request: IncomingMessage) => Promise<Reply> {
  const { tokenFile } = options;
  const [views, tokens] = [sharedResults<string>(SHARE_MS), sharedResults<string>(SHARE_MS)];
  let open = 0;
  return async ({ method, headers, url = "" }) => {
    if (!isOwnHost(headers.host ?? "", certificate))
      return [403, "Unknown Host header. Use localhost or a name in the page's certificate."];
    if (method !== "GET" && method !== "HEAD") return [405, "The page is read-only."];
    const target = URL.parse(url, "http://localhost");
    if (target?.pathname === "/") return [200, HTML, "text/html"];
    if (target?.pathname === "/page.js") return [200, PAGE_SCRIPT, "text/javascript"];
    if (target?.pathname === "/page.css") return [200, PAGE_STYLE, "text/css"];
    if (target?.pathname !== "/view") return [404, "No such page. Open / instead."];
    if (
      tokenFile !== undefined &&
      !hasToken(headers.authorization ?? "", await tokens("", () => readToken(tokenFile)))
    )
      return [401, "This page needs its token."];
    const query = queryOf(target.searchParams);
    if (query === undefined)
      return [
        400,
        `Invalid query: at is milliseconds since 1970, rows is 1 to ${MAX_ROWS}, and a word has at most ${MAX_WORD_LENGTH} characters.`,
      ];
    if (open >= MAX_OPEN_VIEWS)
      return [429, `The limit of ${MAX_OPEN_VIEWS} concurrent views is reached. Close some pages.`];
    open++;
    const view = views(JSON.stringify(query), async () =>
      JSON.stringify(await options.view(query), printable),
    );
    return [200, await view.finally(() => open--), "application/json"];
  };
}

/** Keeps a chosen name from reordering the text around it. */
const printable = (key: string, value: unknown): unknown =>
  typeof value === "string" && key !== "cells" ? escapeControls(value) : value;

function queryOf(search: URLSearchParams): Query | undefined {
  const [find = "", ip = "", node = "", pool = "", at = ""] = [
    "find",
    "ip",
    "node",
    "pool",
    "at",
  ].map((name) => search.get(name)?.trim());
  const rows = Number(search.get("rows") ?? ROWS_STEP);
  if (!/^\d{0,15}$/.test(at) || !Number.isInteger(rows) || rows < 1 || rows > MAX_ROWS)
    return undefined;
  if ([find, ip, node, pool].some((word) => word.length > MAX_WORD_LENGTH)) return undefined;
  return { find, ip, node, pool, rows, at: at === "" ? undefined : Number(at) };
}
