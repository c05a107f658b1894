// Builds the broker's parts from interfaces alone, each after those it needs:
// ledger, Cocoon's list, bridge, guards, writer, and last the leasing of VMs and containers.

import type { Pool } from "#core/address/range.ts";
import type { Twins } from "#core/address/twin.ts";
import { effectsOf } from "#core/decide/effects.ts";
import { inWords } from "#core/errors.ts";
import type { DeleteFlows } from "#core/flow.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type Change, concernsLease } from "#core/ledger/record.ts";
import type { Clock, LedgerStore, Mirror, RouteTable } from "#core/ports.ts";
import { Bridge, type BridgeOptions } from "#broker/bridge/bridge.ts";
import { type Cni, type CniPorts, applySpooled, createCni } from "#broker/cni/verbs.ts";
import type { CocoonClient } from "#broker/cocoon/client.ts";
import { CocoonList } from "#broker/cocoon/list.ts";
import { type Guards, type GuardsOptions, createGuards } from "#broker/guards/guards.ts";
import { createCommitWatch } from "#broker/leasing/commit-watch.ts";
import { createContainers, detach } from "#broker/leasing/containers.ts";
import { type Effects, createEffects } from "#broker/leasing/effect-handlers.ts";
import type { Gate } from "#broker/leasing/gate.ts";
import type { HolderSearch } from "#broker/leasing/holder-check.ts";
import { type Mirroring, createMirroring } from "#broker/leasing/mirror-keeper.ts";
import { type SpoolFolder, type Spooler, createSpooler } from "#broker/leasing/spool-drain.ts";
import { Vms } from "#broker/leasing/vms.ts";
import { Leasing } from "#broker/leasing/writer.ts";
import { StaleFlows } from "#broker/reconcile/stale-flows.ts";
import type { Task } from "#broker/task.ts";
import { type ReportTrouble, labelOf, troubleText } from "#broker/problems.ts";
import type { Admission } from "#broker/addresses/admission.ts";

export interface ServicesOptions
  extends
    Omit<GuardsOptions, "bridge" | "trouble" | "now">,
    Pick<BridgeOptions, "namespaces" | "macFile">,
    Pick<CniPorts, "bootId" | "readText"> {
  readonly store: LedgerStore;
  readonly routes: RouteTable;
  readonly mirror: Mirror;
  readonly spool: SpoolFolder;
  readonly cocoonClient: CocoonClient;
  readonly deleteFlows: DeleteFlows;
  readonly twins?: () => Twins | undefined;
  readonly clock: Clock;
  readonly pool: Pool;
  readonly admission: Pick<Admission, "onAddress">;
  /** Aborts when the broker is to end. */
  readonly signal?: AbortSignal | undefined;
  /** Wraps the handlers of the effects, for example to stop the process on either side of one. */
  readonly decorate: ((effects: Effects) => Effects) | undefined;
}

/** `inverses` would undo the changes: they hold the records as they were before. */
type CommitListener = (
  changes: readonly Change[],
  inverses: readonly (readonly Change[])[],
) => void;

export interface Services {
  readonly ledger: Ledger;
  readonly cocoon: CocoonList;
  readonly bridge: Bridge;
  readonly guards: Guards;
  readonly staleFlows: StaleFlows;
  readonly effects: Effects;
  readonly leasing: Leasing;
  readonly mirroring: Mirroring;
  readonly spooler: Spooler;
  /** Files in the spool when it was last read. */
  readonly spoolDepth: () => number;
  readonly commits: Task;
  readonly trouble: ReportTrouble;
  /** Calls back when ledger and kernel may differ: a commit failed and was undone, or a route could not be changed. */
  readonly onDisagreement: (listener: () => void) => void;
  /** Calls back with the changes of every commit, once they are on disk. */
  readonly onCommit: (listener: CommitListener) => void;
}

export function createServices(options: ServicesOptions): Services {
  const { config, pool, telemetry, health, kernel, store, routes, mirror, clock } = options;
  const now = (): number => clock.now();
  const disagreed: (() => void)[] = [];
  const committed: CommitListener[] = [];
  const trouble: ReportTrouble = (about, error) => {
    const what = troubleText(about);
    const label = labelOf(about);
    if (error === undefined) {
      if (label !== undefined) health.clear(label);
      return telemetry.log.info({ what }, `${what}: recovered`);
    }
    if (about.kind === "commit") {
      telemetry.metrics.commit("failed", 0, 0);
      commits.failed(error);
      // A rewrite may have seen what was undone.
      mirroring.touch(["SWEEP"]);
    }
    if (about.kind === "commit" || about.kind === "route")
      for (const listener of disagreed) listener();
    if (label !== undefined) health.warn(label, `${what}: ${inWords(error)}`);
    telemetry.log.warn({ what }, `${what}: ${error.message}`);
  };

  const ledger = new Ledger(options.admission.onAddress);
  const cocoon = new CocoonList(options.cocoonClient);
  const bridge = new Bridge({
    name: config.bridge,
    boot: kernel.boot,
    pool,
    namespaces: options.namespaces,
    macFile: options.macFile,
    limit: config.dhcpLeasesPerPort,
    macCheck: config.guestMacCheck,
    links: kernel.links,
    ledger,
    cocoon,
    now,
  });
  const guards = createGuards({
    config,
    bridge,
    kernel,
    nft: options.nft,
    blocks: options.blocks,
    ipv6Prefix: options.ipv6Prefix,
    hasResolvers: options.hasResolvers,
    metadataServer: options.metadataServer,
    health,
    telemetry,
    now,
    trouble: (error) => trouble({ kind: "guest-mac-check" }, error),
  });
  ledger.ports = {
    canBlock: () => guards.checksSources(),
    isPresent: (mac) => bridge.isPresent(mac),
    placement: (mac) => bridge.table.placement(mac),
    departed: () => bridge.table.departed(),
  };
  const staleFlows = new StaleFlows({
    ledger,
    pool,
    deleteFlows: options.deleteFlows,
    strangers: () => routes.strangers(),
    now,
    trouble,
  });
  const plain = createEffects({ store, routes, mirror, guards });
  const effects = options.decorate?.(plain) ?? plain;
  const leasing = new Leasing({
    ledger,
    clock,
    bootId: options.bootId,
    effects,
    trouble,
    emit: (event) =>
      event.event === "lease.bound" ? telemetry.recordSoon(event) : telemetry.record(event),
    beforeCommit: (inverses) => staleFlows.beforeCommit(inverses),
    committed(cause, changes, milliseconds, inverses) {
      telemetry.metrics.commit("ok", changes.length, milliseconds / 1_000);
      commits.succeeded();
      staleFlows.afterCommit(inverses);
      const mirrored = cause.filter((verb) => effectsOf[verb].includes("mirror"));
      if (changes.some(concernsLease) && mirrored.length > 0) mirroring.touch(mirrored);
      for (const listener of committed) listener(changes, inverses);
    },
  });
  const commits = createCommitWatch({ leasing, health, log: telemetry.log });
  const mirroring = createMirroring({ leasing, effects, mirror, trouble });
  let spoolDepth = 0;
  const spooler = createSpooler({
    spool: options.spool,
    signal: options.signal,
    effects,
    trouble,
    release: (body) => applySpooled({ detach: (request) => detach(leasing, request) }, body),
    depth: (files) => (spoolDepth = files),
  });
  return {
    ledger,
    cocoon,
    bridge,
    guards,
    staleFlows,
    effects,
    leasing,
    mirroring,
    spooler,
    commits,
    trouble,
    spoolDepth: () => spoolDepth,
    onDisagreement: (listener) => void disagreed.push(listener),
    onCommit: (listener) => void committed.push(listener),
  };
}

export interface Allocators {
  readonly vms: Vms;
  readonly containers: ReturnType<typeof createContainers>;
  readonly cni: Cni;
}

/** These give out addresses. They come last, because a cluster supplies their gate only after the ledger's recovery. */
export function createAllocators(
  { pool, telemetry, health, routes, bootId, readText, twins }: ServicesOptions,
  { leasing, bridge, guards, cocoon }: Services,
  gate: Gate,
  holders?: HolderSearch,
): Allocators {
  const emit = telemetry.record.bind(telemetry);
  const vms = new Vms({ leasing, bridge, guards, cocoon, pool, gate, emit, holders });
  const containers = createContainers({
    leasing,
    vms,
    gate,
    holders,
    routeStands: (ip) => routes.stands(ip),
  });
  const node = {
    pool: () => pool,
    twins: () => twins?.(),
    serving: () => health.notServing === undefined,
    unfit: () => health.unfit,
    closed: () => gate.verdict().why,
  };
  return { vms, containers, cni: createCni({ leasing: containers, node, bootId, readText }) };
}
