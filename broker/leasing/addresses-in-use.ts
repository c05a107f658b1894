// Addresses of the pool that are in use without a record: kept from everyone, and told.

import type { Logger } from "pino";
import type { Ip } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { decideRecover } from "#core/decide/adopt-found.ts";
import { listFirst } from "#core/first-few.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { isFoundInNamespace } from "#core/ledger/vm.ts";
import type { Evidence } from "#core/ports.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { ReportTrouble } from "#broker/problems.ts";
import type { Leasing } from "./writer.ts";

/** Addresses that one message shows at most. */
const SHOWN = 16;

/** Whoever looks after the node reads there. */
interface Told {
  readonly leasing: Leasing;
  readonly health: Pick<Health, "warn">;
  readonly log: Pick<Logger, "warn">;
}

export interface UseOptions extends Told {
  readonly evidence: Evidence;
  readonly pool: Pool;
  readonly trouble: ReportTrouble;
  /** Told when something was found: it has no route yet. */
  readonly routeKeeper: Pick<Keeper, "touch">;
}

/** Task: looks once the broker serves, and every hour. What others run on the machine must not hold up a start. */
export function createUseKeeper(options: UseOptions): Keeper {
  const { leasing, evidence, pool, trouble } = options;
  return createKeeper({
    name: "addresses in use",
    trouble: (error) => trouble({ kind: "addresses-in-use" }, error),
    async look() {
      const sightings = await evidence.scan("namespace");
      const { found } = await leasing.submit("RECOVER", (ledger, moment) =>
        decideRecover(ledger, pool, sightings, moment),
      );
      if (found.length > 0) options.routeKeeper.touch();
      tellFound(found, options);
    },
  });
}

export function tellFound(found: readonly Ip[], { leasing, health, log }: Told): void {
  const { ledger } = leasing;
  const message = foundAddresses(ledger, () => true);
  // The pods that an earlier broker has found are still reported.
  const isReported = found.length > 0 || foundAddresses(ledger, isFoundInNamespace) !== undefined;
  if (!isReported || message === undefined) return;
  health.warn("found", () => {
    const pods = foundAddresses(ledger, isFoundInNamespace);
    const others = foundAddresses(ledger, (lease) => !isFoundInNamespace(lease));
    if (pods === undefined) return others;
    const report = problemOf("found/pods", { why: pods });
    return others === undefined ? report : [report, problemOf("found", { why: others })];
  });
  if (found.length > 0) log.warn({ found: found.length }, message);
}

/** Says which addresses are held for nobody known; undefined when none is. */
function foundAddresses(ledger: Ledger, counts: (lease: Lease) => boolean): string | undefined {
  const held: Ip[] = [];
  for (const lease of ledger.leases())
    if (lease.state === "leased" && lease.owner.kind === "found" && counts(lease))
      held.push(lease.ip);
  if (held.length === 0) return undefined;
  return `in use without a record, so not allocated: ${listFirst(held, SHOWN)}`;
}
