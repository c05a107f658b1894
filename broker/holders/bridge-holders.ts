// Task: keeps every address that a port of the bridge holds from being allocated, and records the pods of another allocator.

import type { Logger } from "pino";
import { decideForeignPods } from "#core/decide/adopt-found.ts";
import { isOfGuest } from "#core/ledger/lease.ts";
import type { Change } from "#core/ledger/record.ts";
import { isFloating } from "#core/ledger/static-lease.ts";
import { SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { PortGuards } from "#broker/guards/port-guards.ts";
import { createKeeper } from "#broker/keeper.ts";
import { tellFound } from "#broker/leasing/addresses-in-use.ts";
import type { HolderSearch } from "#broker/leasing/holder-check.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import type { PeerAddresses } from "#broker/node/port-kernel.ts";
import { type Task, runTasks } from "#broker/task.ts";
import type { Health, ProblemReport } from "#broker/telemetry/health.ts";
import { type ArpHoldersOptions, createArpHolders } from "./arp-holders.ts";
import { NamespaceHolders } from "./namespace-holders.ts";

/** Notifications within this many milliseconds are handled together. */
const SETTLE = 20;
/** Between two readings of all namespaces, where the kernel sends no notifications. */
const POLL = 2 * SECOND;
/** Duplicates that `status` lists. */
const SHOWN = 8;

export interface BridgeHoldersOptions extends Pick<
  ArpHoldersOptions,
  "wire" | "file" | "gatewayOf" | "trouble"
> {
  readonly leasing: Leasing;
  readonly ports: Pick<PortGuards, "bridge" | "vmPorts" | "checksSource" | "watch" | "sync">;
  readonly addresses: PeerAddresses;
  readonly health: Pick<Health, "warn">;
  readonly log: Pick<Logger, "warn">;
}

export interface BridgeHoldersTask extends Task, HolderSearch {
  /** Reads every link and namespace, and records the pods in them. */
  readAll(): Promise<void>;
  /** Call it before the broker serves, once the guards know the ports. */
  begin(): Promise<void>;
  /** Takes the changes that would undo a commit, before the guards follow it. */
  committed(inverses: readonly (readonly Change[])[]): void;
}

export function createBridgeHolders(options: BridgeHoldersOptions): BridgeHoldersTask {
  const { leasing, ports, addresses, health, log, trouble } = options;
  const { bridge } = ports;
  const { ledger, pool, macCheck, now } = bridge.options;
  const isChecked = (port: number): boolean => macCheck && ports.vmPorts.has(port);
  const namespaces = new NamespaceHolders({ bridge, addresses, isChecked });
  let hasNewTap = false;

  /** A tap counts as open until the guards have it. Requests would wait for ARP meanwhile. */
  function readNamespaces(): void {
    namespaces.catchUp();
    if (hasNewTap) ports.sync();
    hasNewTap = false;
  }

  const arp = createArpHolders({
    ...options,
    bridge,
    isChecked: (port) => macCheck && ports.checksSource(port),
    isExplained: (port) => namespaces.explains(port),
    readNamespaces,
    limited: (port) =>
      log.warn({ port }, `port ${port} answers ARP for many addresses; only some are kept back`),
  });

  async function recordPods(): Promise<void> {
    const pods = namespaces.foreignPods();
    if (pods.length === 0) return;
    const { found } = await leasing.submit("REQUEST", (state, moment) =>
      decideForeignPods(state, pool, pods, moment),
    );
    tellFound(found, options);
  }

  const keeper = createKeeper({
    name: "holders in namespaces",
    settle: SETTLE,
    trouble,
    async look() {
      addresses.onceInput(() => keeper.touch());
      readNamespaces();
      if (!addresses.isNotified) namespaces.readAll();
      await recordPods();
      return addresses.isNotified ? undefined : POLL;
    },
  });
  bridge.links.watch((index) => {
    const link = bridge.links.get(index);
    hasNewTap ||=
      link?.kind === "tun" && bridge.links.isOnBridge(link) && !ports.vmPorts.has(index);
    namespaces.setLink(index);
    arp.setLink(index);
    keeper.touch();
  });
  ports.watch((_mac, port, ip) => {
    if (port !== undefined && ip !== undefined) arp.sentFrom(port, ip);
  });
  health.warn("duplicate-address", () => duplicatesOn(bridge));
  health.warn("many-addresses", () =>
    arp
      .limitedPorts()
      .slice(0, SHOWN)
      .map((port) => problemOf("many-addresses", { port })),
  );
  if (!addresses.isNotified)
    log.warn("without CAP_NET_BROADCAST, other allocators' addresses are found up to 2 s late");

  return {
    name: "holders on the bridge",
    pool,
    mustAsk: arp.mustAsk,
    ask: arp.ask,
    catchUp() {
      readNamespaces();
      arp.catchUp();
    },
    async readAll() {
      bridge.links.readAll();
      namespaces.readAll();
      await recordPods();
    },
    async begin() {
      namespaces.catchUp();
      await arp.recall().catch(trouble);
    },
    committed(inverses) {
      for (const change of macCheck ? [] : inverses.flat()) {
        const before = change.op === "put" && change.record.kind === "lease" && change.record.lease;
        if (before === false || !isOfGuest(before) || before.until > now()) continue;
        if (ledger.lease(before.ip)?.state === "cooling") arp.expired(before.mac, before.ip);
      }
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
    const holders = ledger.holders.of(ip).filter((one) => !one.isChecked && one.isSilent !== true);
    const users = holders.map((one) => one.ports);
    const lessee = lease?.state === "leased" ? lease.mac : undefined;
    const leasedOn = lessee && links.get(table.presentOn(lessee) ?? 0)?.name;
    // A namespace holds the leases of all its interfaces. A NIC may lead to the lessee and to another machine.
    const isListed = holders.some(({ forget, ports, macs }) =>
      forget ? macs.some((mac) => mac === lessee) : ports.some((port) => port === leasedOn),
    );
    if (leasedOn !== undefined && !isListed) users.unshift([leasedOn]);
    if (users.length < 2) continue;
    const ports = users.map(([port]) => port).join(" and ");
    reports.push(problemOf("duplicate-address", { ip, ports }));
    if (reports.length === SHOWN) break;
  }
  return reports;
}
