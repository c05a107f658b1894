// Last phase of the start: the broker answers, says so, and runs its tasks until it is to end.

import { dirname, join } from "node:path";
import { decideReleaseMac } from "#core/decide/vm-leases.ts";
import { type BrokerError, toBrokerError } from "#core/errors.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Problem } from "#api/problems.ts";
import { createApiHandlers } from "#broker/api-handlers.ts";
import { type MetricsListener, startMetricsListener } from "#broker/api/metrics-listener.ts";
import { createReservationHandlers } from "#broker/api/reservation-handlers.ts";
import { startApiServer } from "#broker/api/server.ts";
import { poolView } from "#broker/api/views.ts";
import { howToEnlarge } from "#broker/addresses/new-block.ts";
import { openControlSocket } from "#broker/cocoon/control-socket.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { usageOf } from "#broker/reconcile/usage.ts";
import { type Task, runTasks } from "#broker/task.ts";
import { registerProblems } from "#broker/telemetry/problem-metrics.ts";
import { whileItLasts } from "#broker/problems.ts";
import { withClusterNames } from "#broker/moves/cluster-reservations.ts";
import { parseListen } from "#config/value-kinds.ts";
import { webListenerOf } from "#config/web-settings.ts";
import { gaugesOf, reportOf } from "./reports.ts";
import { type ReadyNode, watchKernel } from "./set-up.ts";

/** Resolves when the signal has aborted and every task has ended; rejects when one fails. */
export async function serve(node: ReadyNode, signal: AbortSignal): Promise<void> {
  const { config, health, telemetry, notifier, problems } = node;
  const { metrics, log } = telemetry;
  await using listeners = new AsyncDisposableStack();
  const onError = (error: BrokerError) => log.error({ code: error.code }, error.message);
  const handlers = handlersOf(node, problems);
  registerProblems(metrics.registry, problems, () => node.history.forecast());
  metrics.observe(() => gaugesOf(node));
  listeners.use(await startApiServer({ path: config.socket, handlers, onError }));
  listeners.use(await listenForCocoon(node));
  listeners.use(watchKernel(node));
  const metricsDoor = listeners.use(createMetricsDoor(node));
  await metricsDoor.begin(signal);
  const page = listeners.use(await pageOf(node, problems));
  await page?.begin(signal);
  health.notServing = undefined;
  const listening = [metricsDoor, ...(page ? [page] : [])];
  // The tasks may take seconds to end, and the API answers until then.
  const stopping = (): void => {
    health.notServing = "stopping";
    notifier.stopping();
  };
  if (signal.aborted) stopping();
  else signal.addEventListener("abort", stopping, { once: true });
  await runTasks([...node.tasks, node.history, announcement(node), ...listening], signal);
}

/** Runtimes call as soon as they find the conflist. Writing it runs the CNI plugins, so DHCP does not wait for it. */
const announcement = (node: ReadyNode): Task => ({
  name: node.conflists.name,
  async run(signal) {
    const { config, poolFile, services, notifier } = node;
    const { log } = node.telemetry;
    await node.conflists.begin(signal);
    node.health.announced = true;
    const { subnet } = poolFile;
    const { bridge, guestIsolation, guestMacCheck } = config;
    notifier.ready(`serving ${subnet} on ${bridge}`);
    notifier.startWatchdog(() => services.leasing.healthy());
    log.info({ guestIsolation, guestMacCheck }, "VM isolation and MAC check settings");
    log.info({ subnet, bridge, leases: poolView(services.ledger, node.pool).leased }, "serving");
    await node.conflists.run(signal);
  },
});

function handlersOf(
  node: ReadyNode,
  problems: () => Promise<Problem[]>,
): Parameters<typeof startApiServer>[0]["handlers"] {
  const { services, cluster, blockChanges, routes } = node;
  const { leasing, guards, cocoon } = services;
  const parts = { ...node, ...services };
  const findings = { ...parts, moment: () => leasing.moment(), portOf: guards.seenOn };
  return {
    addBlock: blockChanges.add,
    removeBlock: blockChanges.remove,
    settings: () => [...node.served.settings()],
    history: (query) => node.history.query(query),
    ...createApiHandlers({
      ...parts,
      reservations: withClusterNames(
        createReservationHandlers({ ...parts, hasVmNames: () => cocoon.isAvailable }),
        cluster.membership?.moving.reservations,
      ),
      fsck: node.repair.fsck,
      portOf: guards.portOf,
      stateOf: (lease) => services.bridge.stateOf(lease),
      usageOf: (lease) => usageOf(findings, lease),
      routeStands: (ip) => routes.stands(ip),
      report: () => reportOf(node, problems),
    }),
  };
}

/** A configured path must work. The default path only warns, because two brokers may have their sockets in one folder. */
async function listenForCocoon(node: ReadyNode): Promise<AsyncDisposable | undefined> {
  const { config, services, vms, health } = node;
  const { log } = node.telemetry;
  if (config.controlSocket === "") return undefined;
  try {
    return await openControlSocket({
      path: config.controlSocket ?? join(dirname(config.socket), "control.sock"),
      async release(mac, reply) {
        await services.leasing.submit("FORGET", (ledger, moment) =>
          decideReleaseMac(ledger, mac, moment, "vm-deleted"),
        );
        vms.dropOffer(mac);
        await services.effects.reply(["FORGET"], reply);
      },
      onError: ({ message }) => log.error(`control socket: ${message}`),
    });
  } catch (thrown) {
    if (config.controlSocket !== undefined) throw thrown;
    const { message: why, hint } = toBrokerError(thrown);
    const report = problemOf("control-socket", { why, hint });
    health.warn("control-socket", report);
    log.warn(`${report.what}: ${why}`);
    return undefined;
  }
}

/**
 * Where its port is taken, or its address is not up yet, the broker serves all the same and tries again; a reload may name
 * another address.
 */
function createMetricsDoor({
  served,
  services,
  telemetry,
  health,
}: ReadyNode): Keeper & AsyncDisposable {
  const { metrics, log } = telemetry;
  let listener: MetricsListener | undefined;
  let openAt = "";
  const close = async () => {
    await listener?.[Symbol.asyncDispose]();
    listener = undefined;
    openAt = "";
  };
  const keeper = createKeeper({
    name: "metrics",
    ...whileItLasts(services.trouble, "metrics"),
    async look() {
      const { metricsAddr } = served.config;
      if (metricsAddr === openAt) return;
      await close();
      const address = parseListen(metricsAddr);
      if (address === undefined) return;
      const onError = (error: BrokerError) => log.error({ code: error.code }, error.message);
      const text = () => metrics.text();
      listener = await startMetricsListener({
        ...address,
        metrics: text,
        isReady: () => health.notReady === undefined,
        onError,
      });
      openAt = metricsAddr;
    },
  });
  served.onChange(() => keeper.touch());
  return { ...keeper, [Symbol.asyncDispose]: close };
}

/** A node without a page does not load its code. */
async function pageOf(
  node: ReadyNode,
  problems: () => Promise<Problem[]>,
): Promise<(Keeper & AsyncDisposable) | undefined> {
  const listener = webListenerOf(node.config);
  if (listener === undefined) return undefined;
  const { createPageTask } = await import("#broker/web/page-task.ts");
  const { pool, clock, history, poolFile, telemetry } = node;
  const { ledger, onCommit, trouble } = node.services;
  const source = {
    name: poolFile.nodeName,
    pool,
    ledger,
    clock,
    history,
    portOf: node.services.guards.portOf,
    stateOf: (lease: Lease) => node.services.bridge.stateOf(lease),
    problems,
    enlarge: () =>
      howToEnlarge(node.served.recorded, node.config.store !== undefined, node.config.kubernetes)
        .next,
    onCommit,
  };
  return createPageTask(listener, { ...source, trouble, log: telemetry.log });
}
