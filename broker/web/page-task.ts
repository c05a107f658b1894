// Keeps the node's page open. If it cannot listen, the broker reports that, serves addresses and tries again.

import { imagePod } from "#config/pod-access.ts";
import type { WebListener } from "#config/web-settings.ts";
import { parseIp } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { leaseAddress } from "#core/address/twin.ts";
import { withKubectlHints } from "#core/daemon-set-hints.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";
import { type WebServer, startWebServer } from "#web/server.ts";
import { type NodeSource, nodeView } from "./node-view.ts";

interface PageOptions extends NodeSource {
  readonly trouble: ReportTrouble;
  readonly log: { info(text: string): void; warn(text: string): void };
}

export function createPageTask(
  listener: WebListener,
  options: PageOptions,
): Keeper & AsyncDisposable {
  const { log } = options;
  const pod = imagePod();
  const enlarge = (): string =>
    pod ? withKubectlHints(options.enlarge(), pod) : options.enlarge();
  const view = nodeView({ ...options, enlarge });
  let server: WebServer | undefined;
  const keeper = createKeeper({
    name: "web page",
    ...whileItLasts(options.trouble, "web"),
    async look() {
      if (server !== undefined) return;
      server = await startWebServer({
        ...listener,
        view,
        isGuest: (address) => isGuest(options, address),
        warn: (text) => log.warn(text),
      });
      log.info(`web page: ${server.url}`);
    },
  });
  return { ...keeper, [Symbol.asyncDispose]: async () => server?.[Symbol.asyncDispose]() };
}

/** A link-local peer counts as a guest: every guest has such an address. */
function isGuest({ pool, ledger, twins }: NodeSource, address: string): boolean {
  const [peer, known] = [parseIp(address), twins?.()];
  const ip = peer && known ? leaseAddress(known, peer) : peer;
  if (ip === undefined || /^(fe[89ab].:|169\.254\.)/.test(ip)) return true;
  return (
    ledger.lease(ip) !== undefined ||
    pool.sets.flat().some(({ subnet, gateway }) => ip !== gateway && containsIp(subnet, ip))
  );
}
