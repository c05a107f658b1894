// Reports each guard that was asked for and is not in force.

import { toBrokerError } from "#core/errors.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import type { GuardRules } from "#broker/node/guard-rules.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { GuardTablesOptions } from "./guard-tables.ts";

/** This many repairs within this time mean that another program fights over the tables. */
const CONTEST = { repairs: 3, within: 5 * MINUTE };

export interface GuardReportsOptions {
  readonly rules: GuardRules;
  /** The values of `--allow-node-port`. */
  readonly listedPorts: readonly string[];
  readonly health: Pick<Health, "warn" | "clear">;
  readonly telemetry: Pick<Telemetry, "log" | "metrics">;
  readonly now: () => Millis;
  readonly trouble: (error: Error) => void;
}

export function guardReports(
  options: GuardReportsOptions,
): Pick<GuardTablesOptions, "written" | "drifted"> {
  const { rules, listedPorts, health, telemetry, now, trouble } = options;
  const guards = Object.entries({
    "guest MAC check": rules.macCheck,
    "limit of DHCP requests": rules.rate !== undefined,
    "strict guest isolation": rules.strict,
    "block of node access": rules.nodePorts !== undefined,
  }).flatMap(([name, isWanted]) => (isWanted ? [name] : []));
  if (rules.groups === undefined && guards.length > 0)
    health.warn("frame log", {
      what: "dropped frames are not reported, and ports with learning off have no limit",
      why: "the kernel module nfnetlink_log is not available",
      next: "modprobe nfnetlink_log && systemctl restart cocoon-net",
    });
  if (rules.nodePorts === undefined && listedPorts.length > 0)
    health.warn("node access", {
      what: "--allow-node-port has no effect",
      why: "VMs reach every port of the node without --drop-node-access",
      next: "start the broker with --drop-node-access",
    });
  let lastFailure: string | undefined;
  let repairs: Millis[] = [];
  const contested = {
    what: "the guards of VM ports are interrupted again and again",
    why: "another program keeps changing the nftables tables of cocoon-net",
    next: "nft monitor names the program; remove 'flush ruleset' from its rules",
  };
  return {
    written(error) {
      if (error !== undefined && error.message !== lastFailure && guards.length > 0) trouble(error);
      lastFailure = error?.message;
      for (const guard of guards) {
        if (error === undefined) health.clear(guard);
        else {
          const next = toBrokerError(error).hint ?? "check that nft list ruleset works";
          health.warn(guard, { what: `the ${guard} is not in force`, why: error.message, next });
        }
      }
    },
    drifted() {
      telemetry.metrics.nodeRepair("nftables");
      telemetry.log.warn("another program changed the guard tables; they are written again");
      repairs = [...repairs, now()].slice(-CONTEST.repairs);
      const until = (repairs.at(-CONTEST.repairs) ?? -Infinity) + CONTEST.within;
      health.warn("guard tables", () => (now() < until ? contested : undefined));
    },
  };
}
