// The guards of the bridge's ports: their nftables tables, the task that repairs them, and the reports about both.

import type { Ip, Mac } from "#core/address/address.ts";
import type { BlockedPair } from "#core/decide/effects.ts";
import type { Presence } from "#core/decide/reuse.ts";
import { type Change, concernsVmRecord, ipOfKey } from "#core/ledger/record.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { FindPort } from "#broker/dhcp/server.ts";
import { createKeeper } from "#broker/keeper.ts";
import { restrictsAccess } from "#broker/node/access-rules.ts";
import { REQUEST_TABLE, SOURCE_TABLE, guardSets } from "#broker/node/guard-sets.ts";
import type { NodeTables } from "#broker/node/machine.ts";
import type { ArpAnswer, LoggedFrame } from "#broker/node/port-kernel.ts";
import { type Task, runTasks } from "#broker/task.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { FloodCounts } from "./flood-counts.ts";
import { DetachedContainers } from "./detached-containers.ts";
import { Grants } from "./grants.ts";
import { guardReports } from "./guard-reports.ts";
import { GuardTables } from "./guard-tables.ts";
import { LinkLocals } from "./link-locals.ts";
import {
  type LeaseStatic,
  type LoggedFramesOptions,
  handleLoggedFrame,
  ipv6Frames,
} from "./logged-frames.ts";
import { element } from "./port-elements.ts";
import { PortGuards } from "./port-guards.ts";
import { PortProblems } from "./port-problems.ts";
import { createPortWatch } from "./port-watch.ts";
import { RequestPorts } from "./request-ports.ts";
import { ranJustBefore, recallPorts, scanPool } from "./running-vms.ts";
import { type RuleSources, rulesOf } from "./wanted-rules.ts";

/** A table that another process changed is repaired within this time. */
const PERIOD = 10 * SECOND;

export interface GuardsOptions extends RuleSources {
  readonly bridge: Bridge;
  readonly trouble: (error: Error) => void;
  readonly telemetry: Telemetry;
  readonly health: Health;
  readonly now: () => Millis;
  readonly nft: Pick<NodeTables, "list" | "write">;
}

type RequestHandler = (datagram: Uint8Array, source: Ip) => void;

/** What the task needs of the parts that are built on the guards. */
interface LeaseSide {
  /** Gets the source of each frame that was dropped for its address. */
  readonly leaseStatic: LeaseStatic;
  readonly readSite?: PortProblems["readSite"];
}

export interface Guards extends Presence {
  /** Follows the ports and repairs the tables. */
  task(leases: LeaseSide): Task;
  readonly ports: PortGuards;
  readonly problems: PortProblems;
  readonly grants: Grants;
  /** Takes the setting `dhcp.routes` after a reload. */
  setRoutes(routes: readonly string[]): void;
  /** The effect `block`. */
  block(pairs: readonly BlockedPair[]): boolean;
  /** The effect `guard`. The set elements of all leases in one commit go to the kernel in one batch. */
  follow(changes: readonly Change[]): void;
  readonly findPort: FindPort;
  /** The handler gets the DHCP requests that the source check dropped because of outdated facts. */
  receive(handler: RequestHandler): void;
  /** The handler gets router and neighbour solicitations and DHCPv6 requests. Their MACs are not checked. */
  receiveIpv6(handler: (frame: LoggedFrame) => void): void;
  /** Whether the rules that log requests are in force. */
  logsRequests(): boolean;
  /** Whether the source check is in force. */
  checksSources(): boolean;
  /** Whether frames with a false source are reported. */
  reportsSources(): boolean;
  /** Name of the port that has the MAC, last had it, or last refused it. */
  readonly portOf: (mac: Mac) => string | undefined;
  /** Name of the port on which the MAC is present, or on which the bridge learned it. */
  readonly seenOn: (mac: Mac) => string | undefined;
  /** Takes the leases of a ledger that has just been loaded. */
  load(): void;
  /** Asks the running VMs for their addresses, at the first takeover of a bridge. */
  scan(signal: AbortSignal): ReturnType<typeof scanPool>;
  /** Writes the tables. Call it when the bridge exists, and before DHCP is served. */
  start(answers?: readonly ArpAnswer[]): Promise<void>;
  /** After `start`: the MACs that had a running port when the last broker ended, if that was a moment ago. */
  ranJustBefore(): readonly Mac[];
  /** The node's blocks may have changed. */
  touch(): void;
}

export function createGuards(options: GuardsOptions): Guards {
  const { config, bridge, telemetry, health, now, kernel, nft, trouble } = options;
  const { table, links } = bridge;
  const { ledger, pool, limit, macCheck } = bridge.options;
  const emit = telemetry.record.bind(telemetry);
  let rules = rulesOf(options, undefined);
  const exemptsPods = restrictsAccess(rules);
  const reports = guardReports({
    rules,
    listedPorts: config.allowNodePort,
    metadata: { exists: options.metadataServer.length > 0, allowed: config.allowMetadata },
    health,
    telemetry,
    now,
    trouble,
  });
  const floods = new FloodCounts({ list: () => nft.list(REQUEST_TABLE), now, emit });
  const tables: GuardTables = new GuardTables({
    sets: kernel.sets,
    rules: () => rules,
    write: (text) => nft.write(text).then(() => floods.reset()),
    drifted: reports.drifted,
    written(failures, written) {
      reports.written(failures, written);
      ports.isolation.passesPartners =
        written.grants?.hasPartners === true && !failures.has(REQUEST_TABLE.table);
      ports.isolateByRule(
        written.ruleIsolation !== undefined && !failures.has(REQUEST_TABLE.table),
      );
    },
  });
  const grants = new Grants(bridge, tables, config.dhcpRoutes);
  tables.put("boot", [element(guardSets.boot, kernel.boot)]);
  let ranBefore: readonly Mac[] = [];
  /** Tells the next broker how old the sets are. The caller syncs. */
  function markAlive(): void {
    if (rules.isInCluster === true)
      tables.put("alive", [element(guardSets.alive, Math.floor(now() / SECOND) >>> 0)]);
  }
  /** Reads the host's settings again, and writes the tables if necessary. */
  function repair(retry?: boolean): Promise<void> {
    rules = { ...rulesOf(options, links.bridge?.mac), grants: grants.rules };
    grants.ipv6Prefix = options.ipv6Prefix?.();
    if (rules.ruleIsolation === undefined && ports.isolation.byRule) ports.isolateByRule(false);
    return tables.repair(retry);
  }
  const nameOf = (port: number): string | undefined => links.get(port)?.name;
  const problems = new PortProblems({
    bridge,
    now,
    emit,
    learnedPort: (mac) => kernel.learnedPort(mac),
  });
  const containers = new DetachedContainers(bridge);
  const ports: PortGuards = new PortGuards({
    bridge,
    tables,
    grants,
    isolation: config.guestIsolation,
    plainPortsOpen: config.plainPortsOpen === true,
    exemptsPods,
    detached(port, mac) {
      problems.detached(port, mac);
      containers.check(port).catch(trouble);
    },
    trouble,
  });
  const requests = new RequestPorts(kernel.logs?.requests);
  const recovered = new WeakMap<Uint8Array, number>();
  let handler: RequestHandler | undefined;
  const ipv6 = ipv6Frames(options, new LinkLocals(bridge, tables, kernel));
  let solicited: LoggedFramesOptions["solicited"];
  let leaseStatic: LeaseStatic | undefined;
  const watch = createPortWatch({
    kernel,
    ports,
    findsContainers: macCheck || exemptsPods,
    repair: () => repair(false),
    trouble,
    logged: (frame) =>
      handleLoggedFrame(frame, {
        ports,
        problems,
        kernel,
        isGateway: (ip) => rules.gateways.includes(ip),
        leaseStatic,
        ipv6: rules.ipv6Prefix === undefined ? undefined : ipv6,
        solicited,
        flooded: () => (floods.isDue = true),
        serve(datagram, source, port) {
          recovered.set(datagram, port);
          handler?.(datagram, source);
        },
        trouble,
      }),
  });
  const upkeep = createKeeper({
    name: "guard tables",
    first: PERIOD,
    period: PERIOD,
    trouble,
    async look() {
      requests.sweep();
      // Without the log, no dropped frame tells that a peer's MAC has changed.
      for (const { index } of kernel.logs === undefined ? links.all() : [])
        if (ports.pinnedMac(index) !== undefined) links.refresh(index);
      markAlive();
      ipv6.locals.sweep(rules.ipv6Prefix !== undefined);
      ports.sweep();
      await repair();
      await floods.report();
      await bridge.saveMacs();
    },
  });
  health.warn("dropped frames", () => problems.drops());
  health.warn("detached ports", () => [...problems.detachedPorts(), ...containers.reports()]);
  const logsRequests = (): boolean => kernel.logs !== undefined && tables.inForce(REQUEST_TABLE);
  const checksSources = (): boolean => macCheck && tables.inForce(SOURCE_TABLE);

  function portOf(mac: Mac): string | undefined {
    const absentFrom = table.departed().has(mac) ? undefined : table.placement(mac)?.port;
    return nameOf(table.holder(mac) ?? problems.portOf(mac) ?? absentFrom ?? 0);
  }

  return {
    ports,
    problems,
    grants,
    setRoutes(routes) {
      grants.routes = routes;
      if (grants.reload(rulesOf(options, undefined))) upkeep.touch();
      ports.sync();
    },
    isPresent: (mac) => bridge.isPresent(mac),
    checksSources,
    block(pairs) {
      for (const { mac, ip } of pairs) ports.block(`${mac} . ${ip}`);
      ports.sync();
      void tables.repair(false);
      return checksSources();
    },
    follow(changes) {
      for (const change of changes) {
        const lease =
          change.op === "put" && change.record.kind === "lease" ? change.record.lease : undefined;
        const ip = change.op === "delete" ? ipOfKey(change.key) : lease?.ip;
        if (lease?.attachment !== undefined) watch.findContainers();
        if (ip !== undefined) ports.setLease(ip, lease);
        else bridge.attached.follow(change, now());
      }
      if (changes.some(concernsVmRecord)) {
        problems.permitted();
        if (grants.reload(rules)) upkeep.touch();
      }
      ports.sync();
    },
    findPort(datagram, { mac, relay }) {
      const logged = recovered.get(datagram) ?? requests.take(datagram);
      if (relay !== undefined) return undefined;
      if (logged !== undefined) return logged;
      if (!logsRequests()) return kernel.learnedPort(mac);
      // Another process may have removed the rule that logs.
      void tables.repair(false);
      return kernel.learnedPort(mac) ?? "unknown";
    },
    receive: (given) => void (handler = given),
    receiveIpv6: (given) => void (solicited = given),
    logsRequests,
    reportsSources: () => checksSources() && kernel.logs !== undefined,
    portOf,
    seenOn: (mac) => nameOf(table.presentOn(mac) ?? kernel.learnedPort(mac) ?? 0),
    load() {
      for (const lease of ledger.leases()) ports.setLease(lease.ip, lease);
    },
    scan(signal) {
      links.readAll();
      const limited = ({ port, mac }: ArpAnswer): void => problems.limited(port, mac, limit);
      const started = (addresses: number): void =>
        telemetry.log.info({ addresses }, "first start: asking by ARP for running VMs' addresses");
      return scanPool({ ports, kernel, pool, limit, limited, started }, signal);
    },
    async start(answers = []) {
      await bridge.additional.load().catch(trouble);
      links.readAll();
      if (rules.isInCluster === true) ranBefore = ranJustBefore(kernel, now());
      markAlive();
      recallPorts(ports, kernel, answers, now());
      bridge.attached.recall(ledger.vms.all(), now());
      ipv6.locals.recall();
      rules = rulesOf(options, links.bridge?.mac);
      // The flags of running VMs stay as they are until the tables are written.
      ports.isolation.byRule = rules.ruleIsolation !== undefined;
      grants.reload(rules);
      ports.isolation.passesPartners = grants.rules.hasPartners;
      ports.isActive = true;
      ports.sync();
      await repair();
    },
    ranJustBefore: () => ranBefore,
    touch: () => upkeep.touch(),
    task: (leases) => ({
      name: "guest security",
      async run(signal) {
        ({ leaseStatic, readSite: problems.readSite } = leases);
        await runTasks([watch, upkeep], signal);
        markAlive();
        ports.sync();
        await bridge.saveMacs().catch(trouble);
      },
    }),
  };
}
