// Last phase of the start: the broker answers, says so, and runs its tasks until it is to end.

import { dirname, join } from "node:path";
import { decideReleaseMac } from "#core/decide/vm-leases.ts";
import { findVm } from "#core/decide/vm-record.ts";
import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { createApiHandlers } from "#broker/api-handlers.ts";
import { type MetricsListener, startMetricsListener } from "#broker/api/metrics-listener.ts";
import { createReservationHandlers } from "#broker/api/reservation-handlers.ts";
import { forOperator } from "#broker/leasing/holder-check.ts";
import { startApiServer } from "#broker/api/server.ts";
import { poolView } from "#broker/api/views.ts";
import { openControlSocket } from "#broker/cocoon/control-socket.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { usageOf } from "#broker/reconcile/usage.ts";
import { type Task, runTasks } from "#broker/task.ts";
import { registerProblems } from "#broker/telemetry/problem-metrics.ts";
import { whileItLasts } from "#broker/problems.ts";
import { withoutClusterNames } from "#broker/moves/without-cluster.ts";
import type { ReservationHandlers } from "#api/reservations.ts";
import { parseListen } from "#config/value-kinds.ts";
import { webListenerOf } from "#config/web-settings.ts";
import type { Host } from "./open.ts";
import { enlargeOf, gaugesOf, reportOf } from "./reports.ts";
import { type ReadyNode, watchKernel } from "./set-up.ts";

/** Resolves when the signal has aborted and every task has ended; rejects when one fails. */
export async function serve(host: Host, node: ReadyNode): Promise<void> {
  const { config, health, telemetry, notifier, history, signal } = host;
  const { metrics, log } = telemetry;
  await using listeners = new AsyncDisposableStack();
  const onError = (error: BrokerError) => log.error({ code: error.code }, error.message);
  const handlers = handlersOf(host, node, await reservationsOf(host, node));
  registerProblems(metrics.registry, node.problems, () => history.forecast());
  metrics.observe(() => gaugesOf(host, node));
  listeners.use(await startApiServer({ path: config.socket, handlers, onError }));
  listeners.use(await listenForCocoon(host, node));
  listeners.use(watchKernel(host, node));
  const metricsDoor = listeners.use(createMetricsDoor(host));
  await metricsDoor.begin(signal);
  const page = listeners.use(await pageOf(host, node));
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
  await runTasks(
    [...node.tasks, node.network.policies, history, announcement(host, node), ...listening],
    signal,
  );
}

/** Runtimes call as soon as they find the conflist. Writing it runs the CNI plugins, so DHCP does not wait for it. */
const announcement = (host: Host, { conflists, network }: ReadyNode): Task => ({
  name: conflists.name,
  async run(signal) {
    const { config, pool, services, notifier, health } = host;
    const { log } = host.telemetry;
    await conflists.begin(signal);
    health.announced = true;
    const { subnet } = network.poolFile;
    const { bridge, guestIsolation, guestMacCheck } = config;
    notifier.ready(`serving ${subnet} on ${bridge}`);
    notifier.startWatchdog(() => services.leasing.healthy());
    log.info({ guestIsolation, guestMacCheck }, "VM isolation and MAC check settings");
    log.info({ subnet, bridge, leases: poolView(services.ledger, pool).leased }, "serving");
    await conflists.run(signal);
  },
});

async function reservationsOf(
  { services, pool }: Host,
  node: ReadyNode,
): Promise<ReservationHandlers> {
  const { leasing, effects, bridge, cocoon } = services;
  const local = createReservationHandlers({
    leasing: forOperator(leasing, node.network.holders),
    effects,
    bridge,
    pool,
    vms: node.allocators.vms,
    site: node.site,
    hasVmNames: () => cocoon.isAvailable,
    policies: node.network.policies,
  });
  const cluster = node.cluster.membership?.moving.reservations;
  if (cluster === undefined) return withoutClusterNames(local);
  const { withClusterNames } = await import("#broker/moves/cluster-reservations.ts");
  return withClusterNames(local, cluster, (text) => findVm(leasing.ledger, text).name);
}

function handlersOf(
  host: Host,
  node: ReadyNode,
  reservations: ReservationHandlers,
): Parameters<typeof startApiServer>[0]["handlers"] {
  const { served, history, routes, pool, clock, evidence, telemetry, health } = host;
  const { blockChanges, whoHas } = node;
  const { cni } = node.allocators;
  const { ledger, leasing, effects, bridge, guards, trouble } = host.services;
  const moment = () => leasing.moment();
  return {
    vmPorts: node.attached.handlers,
    addBlock: blockChanges.add,
    removeBlock: blockChanges.remove,
    settings: () => [...served.settings()],
    history: (query) => history.query(query),
    ...createApiHandlers({
      leasing,
      effects,
      cni,
      pool,
      clock,
      telemetry,
      health,
      reservations,
      fsck: node.repair.fsck,
      twins: node.dhcp.ipv6.twins,
      portOf: guards.portOf,
      stateOf: (lease) => bridge.stateOf(lease),
      policyOf: node.network.policies.ofLease,
      usageOf: (lease) =>
        usageOf({ ledger, evidence, whoHas, moment, portOf: guards.seenOn, trouble }, lease),
      routeStands: (ip) => routes.stands(ip),
      report: () => reportOf(host, node),
    }),
  };
}

/** A configured path must work. The default path only warns, because two brokers may have their sockets in one folder. */
async function listenForCocoon(host: Host, node: ReadyNode): Promise<AsyncDisposable | undefined> {
  const { config, services, health } = host;
  const { log } = host.telemetry;
  if (config.controlSocket === "") return undefined;
  try {
    return await openControlSocket({
      path: config.controlSocket ?? join(dirname(config.socket), "control.sock"),
      async release(mac, reply) {
        await services.leasing.submit("FORGET", (ledger, moment) =>
          decideReleaseMac(ledger, mac, moment, "vm-deleted"),
        );
        node.allocators.vms.dropOffer(mac);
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
}: Host): Keeper & AsyncDisposable {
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
  host: Host,
  { network, problems, dhcp }: ReadyNode,
): Promise<(Keeper & AsyncDisposable) | undefined> {
  const listener = webListenerOf(host.config);
  if (listener === undefined) return undefined;
  const { createPageTask } = await import("#broker/web/page-task.ts");
  const { pool, clock, history, telemetry } = host;
  const { ledger, bridge, guards, onCommit, trouble } = host.services;
  return createPageTask(listener, {
    name: network.poolFile.nodeName,
    pool,
    ledger,
    clock,
    history,
    twins: dhcp.ipv6.twins,
    portOf: guards.portOf,
    stateOf: (lease) => bridge.stateOf(lease),
    policyOf: (lease) => network.policies.ofLease(lease)?.policyInForce,
    problems,
    enlarge: () => enlargeOf(host).next,
    onCommit,
    trouble,
    log: telemetry.log,
  });
}
