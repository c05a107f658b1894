// Joins the server's parts: a store, the books on it, the API on these, and who may ask.

import { hostname } from "node:os";
import { join } from "node:path";
import { OPERATOR_TOKEN_FILE } from "#api/server-files.ts";
import { sendDatagram } from "#service/datagram.ts";
import { limitHeap } from "#service/heap-limits.ts";
import { systemClock } from "#service/system-clock.ts";
import { openNotifier } from "#service/systemd.ts";
import { lineStyle, openLog } from "#service/log.ts";
import { createLogDestination } from "#service/log-destination.ts";
import { openCentralStore, shownAddress } from "#cluster/open-store.ts";
import type { Config } from "#config/load.ts";
import { parseListen } from "#config/value-kinds.ts";
import { webListenerOf } from "#config/web-settings.ts";
import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { createAccessReview } from "#serve/access/access-review.ts";
import { type Access, openAccess } from "#serve/access/open-access.ts";
import type { Audit } from "#serve/access/audit.ts";
import { type BooksSurroundings, openBooks } from "#serve/books/open-books.ts";
import { createApi } from "#serve/http/api.ts";
import { askedBy } from "#serve/http/asked.ts";
import { makeFolder } from "#state/replace-file.ts";
import { clusterView } from "#serve/web/cluster-view.ts";
import { startWebServer } from "#web/server.ts";

/** Serves from the moment it is there until it is disposed of. */
export async function startServer(config: Config): Promise<Access> {
  const log = openLog(
    config.logLevel,
    createLogDestination(undefined, lineStyle(config.logFormat)),
  );
  const trouble = (error: BrokerError): void =>
    log.warn({ code: error.code, hint: error.hint }, error.message);
  const web = webListenerOf(config);
  await using opening = new AsyncDisposableStack();
  const notifier = opening.adopt(openNotifier(sendDatagram, log), (told) => told.close());
  opening.use(limitHeap());
  notifier.status("reading the store");
  const surroundings = { clock: systemClock, trouble };
  // Before the embedded store creates it as a mere parent, readable by all.
  makeFolder(config.serveFolder);
  const central = await openCentralStore(config.serveStore, surroundings);
  opening.use(central.store);
  let audit: Audit | undefined;
  const done: BooksSurroundings["done"] = (task, answer) => {
    if ("item" in answer && answer.made === true) audit?.changed(task, answer);
  };
  const objects = opening.use(await openBooks(central, { ...surroundings, done }));
  const { listen, kubernetesApi: url, kubernetesCredentials: credentials } = config;
  const access = opening.use(
    await openAccess({
      trust: { ...config, folder: config.serveFolder, names: namesOf(config) },
      socket: config.serveSocket,
      tls: listen === "" ? undefined : parseListen(listen),
      objects,
      api: (observed, signal) =>
        createApi({
          objects: observed,
          mayCreate: createAccessReview(
            url === undefined ? undefined : { url, credentials, trouble },
          ),
          check: () => objects.check(),
          signal,
          onError: (thrown) => trouble(toBrokerError(thrown)),
        }),
      askedBy,
      now: () => systemClock.now(),
      tell: (text) => log.info(text),
      trouble,
    }),
  );
  audit = access.audit;
  if (web !== undefined) {
    const page = await startWebServer({
      ...web,
      // The page shows every tenant's pools, so loopback needs a token too.
      tokenFile: web.tokenFile ?? join(config.serveFolder, OPERATOR_TOKEN_FILE),
      view: clusterView(central, objects, () => systemClock.now()),
      isGuest: () => false,
      warn: (text) => log.warn(text),
    });
    log.info(`web page: ${opening.use(page).url}`);
  }
  opening.defer(() => notifier.stopping());
  // The port as it is: 0 asks for any.
  const tls = listen && ` and ${listen.replace(/\d+$/, String(access.port))}`;
  const status = `serving ${shownAddress(config.serveStore)} on ${config.serveSocket}${tls}`;
  log.info(status);
  notifier.ready(status);
  notifier.startWatchdog(() => true);
  const all = opening.move();
  return {
    ...access,
    reload() {
      log.info(
        "reloading the API's tokens and certificates; settings and the web page's certificate need a restart",
      );
      return access.reload();
    },
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  };
}

/** By what names clients on this machine, and those who were told its name, reach the server. */
function namesOf({ listen, tlsNames }: Config): readonly string[] {
  const host = parseListen(listen)?.host ?? "";
  const isAny = host === "" || host === "0.0.0.0" || host === "::";
  const names = [
    "localhost",
    "127.0.0.1",
    "::1",
    hostname(),
    ...(isAny ? [] : [host]),
    ...tlsNames,
  ];
  return [...new Set(names)];
}
