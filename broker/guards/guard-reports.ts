// Reports each guard that was asked for and is not in force.

import { toBrokerError } from "#core/errors.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { RETRIES } from "#core/problems/row.ts";
import { hasDirectVms } from "#broker/node/grant-rules.ts";
import type { GuardRules } from "#broker/node/guard-rules.ts";
import { ACCESS_TABLE, REQUEST_TABLE, SOURCE_TABLE } from "#broker/node/guard-sets.ts";
import type { TableName } from "#broker/node/port-kernel.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { GuardTablesOptions, TableFailures } from "./guard-tables.ts";

/** This many repairs within this time mean that another program fights over the tables. */
const CONTEST = { repairs: 3, within: 5 * MINUTE };

export interface GuardReportsOptions {
  readonly rules: GuardRules;
  /** The values of `--allow-node-port`. */
  readonly listedPorts: readonly string[];
  /** Whether the node has a metadata server, and the setting for it. */
  readonly metadata: { readonly exists: boolean; readonly allowed: boolean | undefined };
  readonly health: Pick<Health, "warn" | "clear">;
  readonly telemetry: Pick<Telemetry, "log" | "metrics">;
  readonly now: () => Millis;
  readonly trouble: (error: Error) => void;
}

export function guardReports(
  options: GuardReportsOptions,
): Pick<GuardTablesOptions, "written" | "drifted"> {
  const { rules, listedPorts, metadata, health, telemetry, now, trouble } = options;
  if (rules.groups === undefined && guardsOf(rules).some(([, , isWanted]) => isWanted))
    health.warn("frame log", problemOf("frame log"));
  if (rules.nodePorts === undefined && listedPorts.length > 0)
    health.warn("node access", problemOf("node access"));
  let lastFailure: string | undefined;
  let repairs: Millis[] = [];
  return {
    written(failures, written) {
      let failure: Error | undefined;
      for (const [guard, table, isWanted] of guardsOf(written)) {
        const error = isWanted ? failures.get(table.table) : undefined;
        failure ??= error;
        if (error === undefined) health.clear(guard);
        else health.warn(guard, problemOf(guard, { guard, ...causeOf(error, table, failures) }));
      }
      if (failure !== undefined && failure.message !== lastFailure) trouble(failure);
      lastFailure = failure?.message;
      const isChecked = written.macCheck && !failures.has(SOURCE_TABLE.table);
      const isBlocked = written.metadata.length > 0 && !failures.has(ACCESS_TABLE.table);
      if (metadata.exists && metadata.allowed === undefined)
        health.warn("metadata", problemOf("metadata/open"));
      else if (isBlocked && !isChecked) health.warn("metadata", problemOf("metadata/pod-address"));
      else health.clear("metadata");
    },
    drifted() {
      telemetry.metrics.nodeRepair("nftables");
      telemetry.log.warn("another program changed the guard tables; they are written again");
      repairs = [...repairs, now()].slice(-CONTEST.repairs);
      const until = (repairs.at(-CONTEST.repairs) ?? -Infinity) + CONTEST.within;
      health.warn("guard tables", () => (now() < until ? problemOf("guard tables") : undefined));
    },
  };
}

const guardsOf = (rules: GuardRules) =>
  [
    ["guest MAC check", SOURCE_TABLE, rules.macCheck],
    ["limit of DHCP requests", REQUEST_TABLE, rules.rate !== undefined],
    ["isolation rule", REQUEST_TABLE, rules.ruleIsolation !== undefined],
    ["exception for VRRP", REQUEST_TABLE, hasDirectVms(rules.grants)],
    ["guard of IPv6 routing", REQUEST_TABLE, rules.ipv6Prefix !== undefined],
    ["block of IPv6 redirects", ACCESS_TABLE, rules.ipv6Prefix !== undefined],
    ["strict guest isolation", ACCESS_TABLE, rules.strict],
    ["block of node access", ACCESS_TABLE, rules.nodePorts !== undefined],
    ["block of the metadata server", ACCESS_TABLE, rules.metadata.length > 0],
  ] as const;

/** nft reports only an errno. Which tables failed shows what the kernel lacks. */
function causeOf(
  error: Error,
  { family }: TableName,
  failures: TableFailures,
): { readonly why: string; readonly advice: string } {
  const { message } = error;
  const isRefused = /not supported|cache initialization failed/i.test(message);
  const option = !isRefused
    ? /Could not process rule: No such file/.test(message) &&
      "CONFIG_NFT_LIMIT, CONFIG_NFT_LOG or CONFIG_NFT_CT"
    : failures.size === 3
      ? "CONFIG_NF_TABLES"
      : `CONFIG_NF_TABLES_${family.toUpperCase()}`;
  if (option === false) return { why: message, advice: toBrokerError(error).hint || RETRIES };
  return {
    why: `the kernel lacks ${option} (${message.split("\n")[0]})`,
    advice: `use a kernel with ${option}`,
  };
}
