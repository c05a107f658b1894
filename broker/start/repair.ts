// Wires the tasks that compare the ledger with the host and repair the differences.

import { createUseKeeper } from "#broker/leasing/addresses-in-use.ts";
import { watchFolders } from "#broker/linux/evidence/folder-watch.ts";
import { createFsck, type Fsck } from "#broker/reconcile/fsck.ts";
import { createReconciler, type Reconciler } from "#broker/reconcile/reconciler.ts";
import { createRouteKeeper, type RouteKeeper } from "#broker/reconcile/route-keeper.ts";
import { tellResync } from "#broker/reconcile/route-resync.ts";
import { findStrangers, keepStrangersBack } from "#broker/reconcile/strangers.ts";
import { after, type Task } from "#broker/task.ts";
import type { Host } from "./open.ts";

export interface Repair {
  readonly routeKeeper: RouteKeeper;
  readonly reconciler: Reconciler;
  readonly fsck: Fsck;
  readonly tasks: readonly Task[];
}

export async function wireRepair(host: Host): Promise<Repair> {
  const { served, pool, health, signal, routes, evidence, inspection, mirror, spool, opened } =
    host;
  const { leasing, ledger, mirroring, spooler, staleFlows, trouble } = host.services;
  const { log } = host.telemetry;
  const foreign = { leasing, pool, routes, health };
  await findStrangers(foreign);
  staleFlows.load();
  const routeKeeper = createRouteKeeper({
    ledger,
    routes,
    inspection,
    trouble,
    keepBack: () => keepStrangersBack(foreign),
    resynced: (outcome) => tellResync(outcome, log),
  });
  let prefix = served.recorded.ipv6Prefix;
  served.onChange(() => {
    if (prefix !== served.recorded.ipv6Prefix) routeKeeper.touch();
    prefix = served.recorded.ipv6Prefix;
  });
  const { follow } = opened.use(watchFolders());
  const reconciler = createReconciler({ leasing, evidence, follow, trouble });
  const inUse = createUseKeeper({ leasing, evidence, pool, health, log, trouble, routeKeeper });
  const fsck = createFsck({
    leasing,
    pool,
    routes,
    evidence,
    inspection,
    mirror,
    mirroring,
    spool,
    spooler,
    trouble,
    signal,
    leaseFile: served.config.leaseFile,
    poolFile: () => served.differences(),
  });
  const later = [reconciler, mirroring, inUse].map((task) => after(routeKeeper.tried, task));
  return { routeKeeper, reconciler, fsck, tasks: [...later, spooler, routeKeeper, staleFlows] };
}
