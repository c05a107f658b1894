// Reports each guard that was asked for and is not in force.

import { toBrokerError } from "#core/errors.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import { hasDirectVms } from "#broker/node/grant-rules.ts";
import type { GuardRules } from "#broker/node/guard-rules.ts";
import { ACCESS_TABLE, REQUEST_TABLE, SOURCE_TABLE } from "#broker/node/guard-sets.ts";
import type { TableName } from "#broker/node/port-kernel.ts";
import type { Label } from "#broker/problems.ts";
import type { Health, ProblemReport } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { GuardTablesOptions, TableFailures } from "./guard-tables.ts";

/** This many repairs within this time mean that another program fights over the tables. */
const CONTEST = { repairs: 3, within: 5 * MINUTE };

const SERVICE_RULE = "isolation rule";
/** The problem's code comes from this label, and programs read it. */
const DIRECT_RULES = "exception for VRRP";

const METADATA_OPEN: ProblemReport = {
  what: "VMs can read the node's cloud credentials",
  why: "this node was upgraded, so its VMs still reach the metadata server",
  next: "restart the broker once with --allow-metadata=false, or with --allow-metadata=true if VMs need it",
};
const POD_ADDRESS_OPEN: ProblemReport = {
  what: "a VM can reach the metadata server from a pod's address",
  why: "the metadata block exempts pods by address, and the MAC check of VMs is not in force",
  next: "turn on --guest-mac-check, or run no pods on this node's bridge",
};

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
    health.warn("frame log", {
      what: "dropped frames are not reported, and ports with learning off have no limit",
      why: "the kernel module nfnetlink_log is not available (CONFIG_NETFILTER_NETLINK_LOG)",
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
    written(failures, written) {
      let failure: Error | undefined;
      for (const [guard, table, isWanted] of guardsOf(written)) {
        const error = isWanted ? failures.get(table.table) : undefined;
        failure ??= error;
        if (error === undefined) health.clear(guard);
        else
          health.warn(guard, {
            what:
              guard === SERVICE_RULE
                ? "VMs cannot reach each other through a Service or forwarded port"
                : `the ${guard === DIRECT_RULES ? "exception for router VMs and partners" : guard} is not in force`,
            ...causeOf(error, table, failures),
          });
      }
      if (failure !== undefined && failure.message !== lastFailure) trouble(failure);
      lastFailure = failure?.message;
      const isChecked = written.macCheck && !failures.has(SOURCE_TABLE.table);
      const isBlocked = written.metadata.length > 0 && !failures.has(ACCESS_TABLE.table);
      if (metadata.exists && metadata.allowed === undefined) health.warn("metadata", METADATA_OPEN);
      else if (isBlocked && !isChecked) health.warn("metadata", POD_ADDRESS_OPEN);
      else health.clear("metadata");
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

const guardsOf = (rules: GuardRules): readonly (readonly [Label, TableName, boolean])[] => [
  ["guest MAC check", SOURCE_TABLE, rules.macCheck],
  ["limit of DHCP requests", REQUEST_TABLE, rules.rate !== undefined],
  [SERVICE_RULE, REQUEST_TABLE, rules.ruleIsolation !== undefined],
  [DIRECT_RULES, REQUEST_TABLE, hasDirectVms(rules.grants)],
  ["strict guest isolation", ACCESS_TABLE, rules.strict],
  ["block of node access", ACCESS_TABLE, rules.nodePorts !== undefined],
  ["block of the metadata server", ACCESS_TABLE, rules.metadata.length > 0],
];

/** nft reports only an errno. Which tables failed shows what the kernel lacks. */
function causeOf(
  error: Error,
  { family }: TableName,
  failures: TableFailures,
): Pick<ProblemReport, "why" | "next"> {
  const { message } = error;
  const isRefused = /not supported|cache initialization failed/i.test(message);
  const option = !isRefused
    ? /Could not process rule: No such file/.test(message) &&
      "CONFIG_NFT_LIMIT, CONFIG_NFT_LOG or CONFIG_NFT_CT"
    : failures.size === 3
      ? "CONFIG_NF_TABLES"
      : `CONFIG_NF_TABLES_${family.toUpperCase()}`;
  if (option === false)
    return { why: message, next: toBrokerError(error).hint ?? "check that nft list ruleset works" };
  return {
    why: `the kernel lacks ${option} (${message.split("\n")[0]})`,
    next: `use a kernel with ${option}`,
  };
}
