// Third phase of the start: brings the node into the state in which it can serve, and builds the tasks that keep it there.

import { isCloud } from "#core/platforms.ts";
import { createCocoonController } from "#broker/cocoon/controller.ts";
import type { Keeper } from "#broker/keeper.ts";
import { createAbsences } from "#broker/leasing/absences.ts";
import { createClockWatch } from "#broker/leasing/clock-watch.ts";
import { createLeaseExtender } from "#broker/leasing/lease-extender.ts";
import { createSweeper } from "#broker/leasing/sweeper.ts";
import { bridgeQuestion } from "#broker/linux/evidence/bridge-question.ts";
import { watchFolders } from "#broker/linux/evidence/folder-watch.ts";
import { trimHeap } from "#broker/linux/libc.ts";
import { limitFreeHeap } from "#broker/linux/malloc.ts";
import { type KernelChange, openWatch } from "#broker/linux/netlink/watch.ts";
import { processMemoryKeeper } from "#broker/process/gc.ts";
import { createConflists } from "#broker/setup/conflist-keeper.ts";
import { gatewayOf } from "#broker/setup/node-pool.ts";
import type { Task } from "#broker/task.ts";
import { type Allocators, createAllocators } from "./assemble.ts";
import { type Blocks, ownAddresses, wireBlocks } from "./blocks.ts";
import { type Cluster, wireCluster } from "./cluster.ts";
import { type Dhcp, openDhcp } from "./dhcp.ts";
import { type Network, setUpNetwork } from "./network.ts";
import type { Host } from "./open.ts";
import { type Repair, wireRepair } from "./repair.ts";
import { problemsOf } from "./reports.ts";
import { type AttachedVms, wireVmPorts } from "./vm-ports.ts";
import { followVmRecords, leaseStatics, siteOf } from "./vm-records.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Problem } from "#api/problems.ts";

/** Changes that concern the secondary NICs' routing. */
const UPLINKS = ["link", "route", "rule"] as const;

/** A node that is set up. */
export interface ReadyNode {
  readonly network: Network;
  readonly allocators: Allocators;
  readonly repair: Repair;
  readonly cluster: Cluster;
  readonly blockChanges: Blocks;
  readonly problems: () => Promise<Problem[]>;
  readonly dhcp: Dhcp;
  readonly attached: AttachedVms;
  readonly conflists: Keeper;
  readonly whoHas: ReturnType<typeof bridgeQuestion>;
  readonly site: ReturnType<typeof siteOf>;
  readonly tasks: readonly Task[];
}

export async function setUp(host: Host): Promise<ReadyNode> {
  const { config, services, served, netlink, clock } = host;
  const { guards, mirroring } = services;
  host.notifier.status("setting up the node");
  const network = await setUpNetwork(host);
  const repair = await wireRepair(host);
  const whoHas = bridgeQuestion({
    netlink,
    bridge: config.bridge,
    gatewayOf: (ip) => gatewayOf(served.recorded, ip),
  });
  const owner = ownAddresses(host, network);
  const problems = problemsOf(host, () => membership?.view());
  const cluster: Cluster = await wireCluster(host, network, owner, problems);
  const { membership } = cluster;
  const blockChanges = await wireBlocks(host, owner, membership);
  const gate = { verdict: host.admission.onNode, elsewhere: membership?.moving };
  const allocators = createAllocators(host, services, gate, network.holders);
  const dhcp = await openDhcp(host, network, allocators.vms);
  const attached = wireVmPorts(host, network, {
    gate,
    vms: allocators.vms,
    settings: dhcp.settings,
  });
  const conflists = keepConflists(host, network);
  services.onDisagreement(() => {
    repair.routeKeeper.touch();
    membership?.restart();
  });
  const site = siteOf(host, network.peerRoutes, membership);
  const statics = leaseStatics(host, gate, network);
  const readSite = () => site("cluster").catch(() => site());
  const tasks = [
    dhcp.server,
    services.commits,
    network.keeper,
    owner,
    guards.task({ leaseStatic: statics.lease, readSite }),
    network.holders,
    ...dhcp.tasks,
    sweepLeases(host),
    recordAbsences(host),
    createClockWatch({ clock, mirroring, log: host.telemetry.log }),
    ...repair.tasks,
    followCocoon(host),
    statics,
    attached.task,
    ...followVmRecords(host, membership),
    processMemoryKeeper({ trim: trimHeap, limit: limitFreeHeap }, firstPod(host)),
    ...(network.uplinks === undefined ? [] : [network.uplinks]),
    network.peerRoutes,
    ...cluster.tasks,
    ...blockChanges.tasks,
  ];
  if (config.kubernetes && config.store !== undefined && !isCloud(served.recorded.platform))
    tasks.push((await import("./kubernetes.ts")).wireOwnNode(host));
  return {
    network,
    allocators,
    repair,
    cluster,
    blockChanges,
    problems,
    dhcp,
    attached,
    conflists,
    whoHas,
    site,
    tasks,
  };
}

/** Wakes the tasks whose work another program may have changed in the kernel. */
export function watchKernel({ services, netlink }: Host, node: ReadyNode): Disposable {
  const { repair, dhcp, cluster } = node;
  const { keeper, peerRoutes, uplinks } = node.network;
  function onChange({ kinds, lost }: KernelChange): void {
    // A container's link goes with its namespace.
    if (lost || kinds.has("link") || kinds.has("veth")) repair.reconciler.touch();
    if (!lost && kinds.size === 1 && kinds.has("veth")) return;
    for (const task of [keeper, repair.routeKeeper, dhcp.keeper, peerRoutes]) task.touch();
    if (lost || kinds.has("address")) cluster.membership?.addressesChanged();
    if (lost || UPLINKS.some((kind) => kinds.has(kind))) uplinks?.touch();
  }
  const trouble = (error: Error): void => services.trouble({ kind: "kernel-watch" }, error);
  return openWatch({ ownPort: netlink.port, onChange, trouble });
}

function sweepLeases({ services, kernel, served }: Host): Task {
  const { leasing, bridge, trouble } = services;
  const extend = createLeaseExtender({
    leasing,
    bridge,
    kernel,
    gatewayOf: (ip) => gatewayOf(served.recorded, ip),
    seconds: () => served.config.dhcpLeaseSeconds,
  });
  return createSweeper(leasing, {
    isPresent: (mac) => bridge.isPresent(mac),
    extend: (signal) =>
      extend(signal).catch((error: Error) => {
        if (!signal.aborted) trouble({ kind: "lease-extension" }, error);
      }),
  });
}

const recordAbsences = ({ services, kernel, served }: Host): Task =>
  createAbsences({
    leasing: services.leasing,
    ports: services.guards.ports,
    kernel,
    gatewayOf: (ip) => gatewayOf(served.recorded, ip),
    allowsRelay: () => served.config.dhcpAllowRelay,
    trouble: (error) => services.trouble({ kind: "absences" }, error),
  });

const keepConflists = (host: Host, { mtu }: Network): Keeper =>
  createConflists({
    config: host.config,
    health: host.health,
    mtu,
    trouble: host.services.trouble,
    follow: host.opened.use(watchFolders()).follow,
    wrote: (fileName) => host.telemetry.log.info({ fileName }, `wrote ${fileName}`),
  });

const followCocoon = ({ config, services, health, telemetry }: Host): Task =>
  createCocoonController({
    cocoon: services.cocoon,
    leasing: services.leasing,
    bridge: services.bridge,
    trouble({ message: why }) {
      const report = problemOf("cocoon-daemon", { why, socket: config.cocoonSocket ?? "" });
      health.warn("cocoon-daemon", report);
      telemetry.log.warn(`${report.what}: ${why}`);
    },
    recovered: () => health.clear("cocoon-daemon"),
  });

/** Resolves when a pod gets an address. */
const firstPod = ({ telemetry }: Host): Promise<void> =>
  new Promise((resolve) => {
    telemetry.subscribe((_recorded, event) => {
      if (event.event === "lease.bound" && event.owner.kind === "container") resolve();
    });
  });
