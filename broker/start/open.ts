// First phase of the start: takes the locks, opens the files and sockets, and builds the parts. The node is not changed.

import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { ip } from "#core/address/address.ts";
import { capabilitiesOf } from "#core/platforms.ts";
import { allDomains } from "#core/policy/domains.ts";
import { restrictingPolicies } from "#core/policy/policy.ts";
import type { Evidence, Inspection } from "#core/ports.ts";
import type { Millis } from "#core/time.ts";
import { webListenerOf } from "#config/web-settings.ts";
import { guardFlags, storeGuestChecks } from "#conflist/guest-checks.ts";
import { type ResolvedConfig, resolveSettings } from "#conflist/resolve-settings.ts";
import { sendDatagram } from "#service/datagram.ts";
import { systemClock } from "#service/system-clock.ts";
import { type Notifier, openNotifier } from "#service/systemd.ts";
import { takeInstanceLock } from "#state/instance-lock.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { ipv6PrefixOf, twinsOf } from "#state/pool-ipv6.ts";
import { readBounded } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import { asError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Config, passedDescriptors } from "#config/load.ts";
import { openLedger } from "#broker/stores/ledger-folder.ts";
import { type Netlink, openNetlink } from "#broker/linux/netlink/netlink.ts";
import { takeNamespaceLock } from "#broker/linux/namespace-lock.ts";
import { openRouteTable } from "#broker/linux/route-table.ts";
import { withTwinFlows, withTwinRoutes } from "#broker/linux/twin-routes.ts";
import { livingGoDaemon, refuseBesideGoDaemon, takePidFile } from "#broker/linux/go-daemon.ts";
import { GO_LEASE_FILE, openGoLeases } from "#broker/stores/go-leases.ts";
import { openMirror } from "#broker/stores/mirror-file.ts";
import { openEvidence } from "#broker/linux/evidence/evidence.ts";
import { openInspection } from "#broker/linux/evidence/inspection.ts";
import { openNamespaces } from "#broker/linux/evidence/process-namespaces.ts";
import { openSpool } from "#broker/stores/spool.ts";
import { type SteadyClock, createSteadyClock } from "#broker/leasing/steady-clock.ts";
import { Health } from "#broker/telemetry/health.ts";
import { createCocoonClient } from "#broker/cocoon/client.ts";
import { type History, openHistory } from "#broker/history/history.ts";
import type { LeaseFiles } from "#broker/leasing/mirror-import.ts";
import { readBootId } from "#broker/linux/boot.ts";
import { deleteFlows } from "#broker/linux/conntrack/delete-flows.ts";
import { namespaceId } from "#broker/linux/evidence/namespace-id.ts";
import { openTables } from "#broker/linux/nftables.ts";
import { openPortKernel } from "#broker/linux/ports/open-port-kernel.ts";
import { ServedAddresses } from "#broker/addresses/served-addresses.ts";
import { blocksOf, readServedPool } from "#broker/setup/node-pool.ts";
import { type Served, createServed } from "#broker/setup/served.ts";
import { createTelemetry } from "#broker/telemetry/telemetry.ts";
import { type Admission, createAdmission } from "#broker/addresses/admission.ts";
import { type Services, type ServicesOptions, createServices } from "./assemble.ts";

const NAMESPACE_FOLDER = "/var/run/netns";
const MAC_FILE_BYTES = 4 << 20;

/** What tests put in the place of the real thing. */
export type Overrides = Partial<Pick<ServicesOptions, "clock" | "decorate">>;

interface Adapters
  extends Pick<ServicesOptions, "store" | "routes" | "mirror">, Pick<LeaseFiles, "goLeases"> {
  readonly spool: ReturnType<typeof openSpool>;
  readonly kernel: ReturnType<typeof openPortKernel>;
  readonly netlink: Netlink;
  readonly evidence: Evidence;
  readonly inspection: Inspection;
}

/** What every later phase works with. */
export interface Host extends Omit<ServicesOptions, keyof Adapters>, Adapters {
  readonly config: ResolvedConfig;
  readonly clock: SteadyClock;
  readonly addresses: ServedAddresses;
  readonly admission: Admission;
  readonly signal: AbortSignal;
  /** When the broker was started, by its clock. */
  readonly since: Millis;
  /** pool.json as it was at the start. `served` follows its changes. */
  readonly recorded: PoolFile;
  readonly served: Served;
  readonly notifier: Notifier;
  readonly services: Services;
  readonly history: History;
  /** Closes everything that a phase has opened, last first. */
  readonly opened: AsyncDisposableStack;
}

export const reloadSettings = (served: Served, readConfig: () => Promise<Config>): Promise<void> =>
  served.reload(async () => resolveSettings(await readConfig()));

export async function open(
  asked: Config,
  { clock: given = systemClock, decorate }: Overrides,
  signal: AbortSignal,
  opened: AsyncDisposableStack,
): Promise<Host> {
  const config = await resolveSettings(asked);
  // Refuses an exposed page before anything is changed.
  webListenerOf(config);
  const clock = createSteadyClock(given);
  const since = clock.now();
  const telemetry = createTelemetry({
    level: config.logLevel,
    format: config.logFormat,
    now: () => clock.now(),
  });
  const notifier = opened.adopt(openNotifier(sendDatagram, telemetry.log), (told) => told.close());
  const admission = createAdmission(() => addresses.holdings);
  const health = new Health(admission.onNode);
  // A node without a pool is left as it is. With one, the file is read again once no teardown can remove it.
  await readServedPool(config.poolFile);
  refuseBesideGoDaemon(config.stateDir);
  opened.use(takeInstanceLock(config.brokerLockPath));
  opened.use(takePidFile(config.stateDir, telemetry.log));
  const recorded = await readServedPool(config.poolFile);
  const addresses: ServedAddresses = new ServedAddresses(recorded, () => services.ledger.leases());
  await storeGuards(config, health);
  notifier.status("reading the ledger");
  const served = createServed({ config, recorded, addresses, log: telemetry.log, health });
  const adapters = await openAdapters(config, served, clock, health, notifier, signal, opened);
  const bootId = readBootId();
  const parts = {
    ...adapters,
    ...vmAdapters(config, served),
    config,
    signal,
    clock,
    bootId,
    pool: addresses.pool,
    admission,
    health,
    telemetry,
    decorate,
  };
  const services: Services = createServices(parts);
  const history = opened.use(
    openHistory({
      config,
      clock,
      pool: addresses.pool,
      ledger: services.ledger,
      onCommit: services.onCommit,
      telemetry,
      portOf: services.guards.portOf,
      stateOf: (lease) => services.bridge.stateOf(lease),
    }),
  );
  return { ...parts, since, notifier, recorded, addresses, served, services, history, opened };
}

/** A full disk must not stop the broker from starting. */
export const storeGuards = (config: ResolvedConfig, health: Health): Promise<void> =>
  storeGuestChecks(config.guardsPath, config).catch((error: Error) =>
    health.warn(
      "guard settings",
      problemOf("guard settings", {
        path: config.guardsPath,
        why: error.message,
        flags: guardFlags(config),
      }),
    ),
  );

type VmAdapters =
  | "cocoonClient"
  | "namespaces"
  | "macFile"
  | "nft"
  | "metadataServer"
  | "blocks"
  | "ipv6Prefix"
  | "hasResolvers"
  | "twins"
  | "deleteFlows"
  | "readText";

function vmAdapters(config: Config, served: Served): Pick<ServicesOptions, VmAdapters> {
  const cocoonClient = createCocoonClient(config.cocoonSocket);
  const metadata =
    config.metadataAddress ?? capabilitiesOf(served.recorded.platform).metadataServer;
  async function named(): Promise<readonly string[]> {
    // The folder appears with the host's first named namespace.
    const names = cocoonClient.exists() ? await readdir(NAMESPACE_FOLDER).catch(() => []) : [];
    return names.map((name) => join(NAMESPACE_FOLDER, name));
  }
  return {
    cocoonClient,
    namespaces: { idOf: namespaceId, named },
    macFile: {
      read: () => readBounded(config.additionalMacsPath, MAC_FILE_BYTES),
      write: (text) => replaceFile(config.additionalMacsPath, text, 0o600),
    },
    nft: openTables(),
    metadataServer: metadata.map((text) => ip(text)),
    blocks: () => blocksOf(served.recorded),
    ipv6Prefix: () => ipv6PrefixOf(served.recorded),
    hasResolvers: () => allDomains(restrictingPolicies(served.config.policies)).length > 0,
    twins: () => twinsOf(served.recorded),
    deleteFlows: withTwinFlows(deleteFlows, () => twinsOf(served.recorded)),
    readText: readBounded,
  };
}

async function openAdapters(
  config: Config,
  served: Served,
  clock: SteadyClock,
  health: Health,
  notifier: Notifier,
  signal: AbortSignal,
  opened: AsyncDisposableStack,
): Promise<Adapters> {
  const { ledgerPath: path, durability, bridge, leaseFile } = config;
  opened.use(
    await takeNamespaceLock(config, (why) =>
      health.warn("host lock", problemOf("host lock", { why, socket: "@cocoon-net/broker*" })),
    ),
  );
  const store = opened.use(
    await openLedger(path, {
      durability,
      trouble: (error) => health.warn("ledger", `${path}: ${asError(error).message}`),
    }),
  );
  const netlink = opened.use(openNetlink());
  const routes = withTwinRoutes(openRouteTable({ netlink, bridge }), () =>
    twinsOf(served.recorded),
  );
  const ahead = () => clock.ahead();
  const mirror = openMirror({
    path: leaseFile,
    ahead,
    trouble: (faults) => health.warn("leases.json", `${leaseFile}: ${faults.join("; ")}`),
  });
  const goLeases = openGoLeases({
    ahead,
    trouble: (faults) => health.warn("go-leases", `${GO_LEASE_FILE}: ${faults.join("; ")}`),
    livingDaemon: livingGoDaemon,
  });
  const unread = (message: string | undefined) =>
    message === undefined ? health.clear("namespaces") : health.warn("namespaces", message);
  const namespaces = openNamespaces({ netlink, bridge, signal, unread });
  const evidence = openEvidence({ netlink, routes, bridge, namespaces });
  const inspection = openInspection(netlink, bridge, namespaces);
  const spool = openSpool(config.spoolPath);
  const systemd = { passed: passedDescriptors(), store: notifier.store };
  const kernel = opened.use(openPortKernel(bridge, systemd));
  return { kernel, store, netlink, routes, mirror, goLeases, spool, evidence, inspection };
}
