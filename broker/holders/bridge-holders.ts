// Task: keeps every address that a port of the bridge holds from being allocated, and records the pods of another allocator.

import type { Logger } from "pino";
import type { Ip } from "#core/address/address.ts";
import { decideForeignPods } from "#core/decide/adopt-found.ts";
import { isFloating } from "#core/ledger/static-lease.ts";
import { SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { PortGuards } from "#broker/guards/port-guards.ts";
import { createKeeper } from "#broker/keeper.ts";
import { tellFound } from "#broker/leasing/addresses-in-use.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import type { PeerAddresses, PortKernel } from "#broker/node/port-kernel.ts";
import { type Task, runTasks } from "#broker/task.ts";
import type { Health, ProblemReport } from "#broker/telemetry/health.ts";
import { createArpHolders } from "./arp-holders.ts";
import { NamespaceHolders } from "./namespace-holders.ts";

/** Notifications within this many milliseconds are handled together. */
const SETTLE = 20;
/** Between two readings of all namespaces, where the kernel sends no notifications. */
const POLL = 2 * SECOND;
/** Duplicates that `status` lists. */
const SHOWN = 8;

export interface BridgeHoldersOptions {
  readonly leasing: Leasing;
  readonly ports: Pick<PortGuards, "bridge" | "vmPorts" | "watch">;
  readonly kernel: Pick<PortKernel, "scan">;
  readonly addresses: PeerAddresses;
  readonly gatewayOf: (ip: Ip) => Ip;
  readonly health: Pick<Health, "warn">;
  readonly log: Pick<Logger, "warn">;
  readonly trouble: (error: Error) => void;
}

export interface BridgeHoldersTask extends Task {
  /** Call it before an address is chosen. It does not wait. */
  catchUp(): void;
  /** Reads every link and namespace, and records the pods in them. */
  readAll(): Promise<void>;
  /** Finds the holders that only ARP shows. Call it before the broker serves, once the guards know the ports. */
  begin(signal: AbortSignal): Promise<void>;
}

export function createBridgeHolders(options: BridgeHoldersOptions): BridgeHoldersTask {
  const { leasing, ports, addresses, health, log, trouble } = options;
  const { bridge } = ports;
  const { pool, macCheck } = bridge.options;
  const isChecked = (port: number): boolean => macCheck && ports.vmPorts.has(port);
  const namespaces = new NamespaceHolders({ bridge, addresses, isChecked });
  const arp = createArpHolders({
    ...options,
    bridge,
    isChecked,
    isExplained: (port) => namespaces.explains(port),
    limited: (port) =>
      log.warn({ port }, `port ${port} answers ARP for many addresses; only some are kept back`),
  });

  async function recordPods(): Promise<void> {
    const pods = namespaces.foreignPods();
    if (pods.length === 0) return;
    const { found } = await leasing.submit("REQUEST", (ledger, moment) =>
      decideForeignPods(ledger, pool, pods, moment),
    );
    tellFound(found, options);
  }

  const keeper = createKeeper({
    name: "holders in namespaces",
    settle: SETTLE,
    trouble,
    async look() {
      addresses.onceInput(() => keeper.touch());
      namespaces.catchUp();
      if (!addresses.isNotified) namespaces.readAll();
      await recordPods();
      return addresses.isNotified ? undefined : POLL;
    },
  });
  bridge.links.watch((index) => {
    namespaces.setLink(index);
    arp.setLink(index);
    keeper.touch();
  });
  ports.watch((_mac, port, ip) => {
    if (port !== undefined && ip !== undefined) arp.sentFrom(port, ip);
  });
  health.warn("duplicate-address", () => duplicatesOn(bridge));
  if (!addresses.isNotified)
    log.warn("without CAP_NET_BROADCAST, other allocators' addresses are found up to 2 s late");

  return {
    name: "holders on the bridge",
    catchUp: () => namespaces.catchUp(),
    async readAll() {
      bridge.links.readAll();
      namespaces.readAll();
      await recordPods();
    },
    async begin(signal) {
      namespaces.catchUp();
      await arp.askFirst(signal);
    },
    run: (signal) => runTasks([keeper, arp], signal),
  };
}

/** A checked VM counts only with its lease, because it cannot send from another address. */
function duplicatesOn({ options: { ledger }, links, table }: Bridge): readonly ProblemReport[] {
  const reports: ProblemReport[] = [];
  for (const ip of ledger.holders.addresses()) {
    const lease = ledger.lease(ip);
    if (lease !== undefined && isFloating(lease)) continue;
    const users = ledger.holders.of(ip).flatMap((one) => (one.isChecked ? [] : [one.ports]));
    const lessee = lease?.state === "leased" ? lease.mac : undefined;
    const leasedOn = lessee && links.get(table.presentOn(lessee) ?? 0)?.name;
    if (leasedOn !== undefined && !users.flat().includes(leasedOn)) users.unshift([leasedOn]);
    if (users.length < 2) continue;
    const ports = users.map(([port]) => port).join(" and ");
    reports.push(problemOf("duplicate-address", { ip, ports }));
    if (reports.length === SHOWN) break;
  }
  return reports;
}
