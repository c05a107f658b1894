// fsck while no broker runs: its files against the kernel, read only. It composes what startBroker composes, without the writer.

import { existsSync } from "node:fs";
import type { Difference } from "#core/fsck/difference.ts";
import { parseClock } from "#core/decide/clock-step.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { readBootId } from "#broker/linux/boot.ts";
import { openEvidence } from "#broker/linux/evidence/evidence.ts";
import { openInspection } from "#broker/linux/evidence/inspection.ts";
import { openNamespaces } from "#broker/linux/evidence/process-namespaces.ts";
import { takeInstanceLock } from "#state/instance-lock.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { withSettings } from "#config/in-force.ts";
import { twinsOf } from "#state/pool-ipv6.ts";
import { withTwinRoutes } from "#broker/linux/twin-routes.ts";
import { openRouteTable } from "#broker/linux/route-table.ts";
import { systemClock } from "#service/system-clock.ts";
import type { FsckAnswer } from "#api/contract.ts";
import { readLedger } from "#broker/stores/ledger-reading.ts";
import { openMirror } from "#broker/stores/mirror-file.ts";
import { openSpool, readLeftovers } from "#broker/stores/spool.ts";
import type { Config } from "#config/load.ts";
import { answerOf } from "#broker/reconcile/fsck.ts";
import { poolOf, readServedPool } from "#broker/setup/node-pool.ts";
import { ageOf } from "#broker/leasing/recovery.ts";
import { type SteadyClock, createSteadyClock } from "#broker/leasing/steady-clock.ts";
import { surveyTwice } from "#broker/reconcile/survey.ts";
import { troubleText } from "#broker/problems.ts";

/**
 * Holds the broker's lock meanwhile, so that none starts in the middle. Throws `already-running` while one runs,
 * `not-ready` when the node has no pool.
 */
export async function fsckOffline(
  config: Config,
  /** Told of what could not be looked at. */
  tell: (text: string) => void,
): Promise<FsckAnswer> {
  const served = await readServedPool(config.poolFile);
  using _lock = takeInstanceLock(config.brokerLockPath);
  const { ledger: loaded } = await readLedger(config.ledgerPath);
  const ledger = new Ledger();
  ledger.fill(loaded.records.toSorted((one, other) => ageOf(one) - ageOf(other)));
  await using netlink = openNetlink();
  const { bridge } = config;
  const routes = withTwinRoutes(openRouteTable({ netlink, bridge }), () =>
    twinsOf(withSettings(served, config)),
  );
  let unread: string | undefined;
  const namespaces = openNamespaces({ netlink, bridge, unread: (message) => (unread = message) });
  const bootId = readBootId();
  const clock = clockOf(ledger, bootId);
  const found = await surveyTwice({
    ledger,
    routes,
    trouble: (about, error) => tell(`${troubleText(about)}: ${error?.message}`),
    moment: () => ({ now: clock.now(), bootId }),
    pool: poolOf(served),
    evidence: openEvidence({ netlink, routes, bridge, namespaces }),
    inspection: openInspection(netlink, bridge, namespaces),
    mirror: openMirror({
      path: config.leaseFile,
      ahead: () => clock.ahead(),
      trouble: () => undefined,
    }),
    leaseFile: config.leaseFile,
    spool: spoolOf(config.spoolPath),
    poolFile: async () => [],
    settle: async () => undefined,
  });
  if (unread !== undefined) tell(unread);
  // A broker that stops leaves the neighbours to the kernel, and the next one sets them before it judges anybody.
  const differences = found.differences.filter(({ kind }) => kind !== "neighbour-differs");
  const damage: Difference[] =
    loaded.condition === "damaged"
      ? [{ kind: "ledger-damaged", about: config.ledgerPath, detail: loaded.detail ?? "" }]
      : [];
  return answerOf({ ...found, differences: [...damage, ...differences] }, false);
}

/** As the broker left it: somebody may have set the machine's clock while that ran, or since. */
function clockOf(ledger: Ledger, bootId: string): SteadyClock {
  const clock = createSteadyClock(systemClock);
  const before = parseClock(ledger.meta("boot"));
  if (before?.bootId === bootId) clock.goOn(before.offset);
  return clock;
}

/** The folder may not be there yet. */
function spoolOf(folder: string) {
  const there = () => existsSync(folder);
  return {
    list: async () => (there() ? openSpool(folder).list() : []),
    leftovers: async () => (there() ? readLeftovers(folder) : { rejected: [], stale: [] }),
  };
}
