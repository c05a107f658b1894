// Prometheus metrics over TCP: GET /metrics and two health routes. The port is open to the network, so no answer holds a name or a reason.

import { BrokerError, toBrokerError } from "#core/errors.ts";
import { closeServer, listenOnPort, sendText } from "#io/listener.ts";
import { sendJson } from "./exchange.ts";
import { type Limits, createLimitedServer } from "./limits.ts";

const LIMITS: Limits = {
  connections: 32,
  headerBytes: 8 * 1024,
  headerTime: 5_000,
  requestTime: 5_000,
  idleTime: 5_000,
};

export interface MetricsListener extends AsyncDisposable {
  /** The port in use, of interest when 0 was asked for. */
  readonly port: number;
}

/** Listens on host and port (an empty host means every address). */
export async function startMetricsListener(options: {
  readonly host: string;
  readonly port: number;
  readonly metrics: () => Promise<string>;
  readonly isReady: () => boolean;
  readonly onError: (error: BrokerError) => void;
}): Promise<MetricsListener> {
  const server = createLimitedServer(LIMITS, (request, response) => {
    const path = (request.url ?? "").split("?")[0];
    const isRead = request.method === "GET" || request.method === "HEAD";
    if (isRead && (path === "/healthz" || path === "/readyz")) {
      const ok = path === "/healthz" || options.isReady();
      sendJson(response, ok ? 200 : 503, { ok });
      return;
    }
    if (!isRead || path !== "/metrics") {
      sendText(
        response,
        404,
        "text/plain",
        "only GET /metrics, /healthz and /readyz are served here\n",
      );
      return;
    }
    options.metrics().then(
      (text) => sendText(response, 200, "text/plain; version=0.0.4; charset=utf-8", text),
      (thrown: unknown) => {
        options.onError(toBrokerError(thrown));
        sendText(
          response,
          500,
          "text/plain",
          "the metrics could not be gathered; see the broker's log\n",
        );
      },
    );
  });
  const port = await listenOnPort(
    server,
    options,
    (why, cause) =>
      new BrokerError("system-failure", `metrics cannot be served on ${why}`, {
        hint: 'choose another address with --metrics-addr, or --metrics-addr "" for none',
        cause,
      }),
  );
  server.on("error", (error) => options.onError(toBrokerError(error)));
  return { port, [Symbol.asyncDispose]: () => closeServer(server, 0) };
}
