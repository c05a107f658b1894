// cocoon-net status: how the node is, from the broker; without one, what its files say.

import { Command, Option } from "commander";
import { BrokerHangs } from "#api/broker-connection.ts";
import type { ClusterStatus, PoolStatus, StatusAnswer } from "#api/contract.ts";
import type { Forecast, Problem } from "#api/problems.ts";
import { BrokerError } from "#core/errors.ts";
import { problemOf, remedyOf } from "#core/problems/table.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { readCloudSide } from "#provision/cloud-side.ts";
import { type Config, cloudEnvironment } from "#config/load.ts";
import { cloudInWords } from "#cli/cloud-text.ts";
import type { Context } from "#cli/context.ts";
import { dhcpListeners } from "#cli/doctor/dhcp-listeners.ts";
import { checkDhcpPort } from "#cli/doctor/guest-checks.ts";
import { EXIT_NOT_RUNNING, EXIT_OK } from "#cli/exit-codes.ts";
import { relative, rfc3339 } from "#cli/time-text.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";
import { formatPairs, formatTable } from "#cli/text-table.ts";
import { configProblem, forThisHost, problemsOf, problemsText } from "#cli/problem-text.ts";
import { statusOrReason } from "#cli/read-node.ts";

export function statusCommand(context: Context): Command {
  const command = new Command("status")
    .description("show the node's problems, its broker, and how full its pool is")
    .addOption(new Option("--no-cloud", "do not query the cloud"))
    .addOption(outputOption());
  addSettings(command, "status").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net status\n  cocoon-net status --output json\n  cocoon-net status --no-cloud\n  cocoon-net status --socket /run/other/broker.sock\n\nExits with 0 while the broker serves, even with problems, and with 3 otherwise.",
  );
  return command.action(async () => {
    const unknownKeys: Problem[] = [];
    const config = await context.config(command, (error) => unknownKeys.push(configProblem(error)));
    const { cloud: wanted }: { cloud: boolean } = command.opts();
    const pool = await readPoolFile(config.poolFile);
    const [node, cloud] = await Promise.all([
      statusOrReason(context, config, "waiting for the broker"),
      wanted
        ? readCloudSide(pool, { environment: cloudEnvironment() }, context.interrupted())
        : undefined,
    ]);
    const isRunning = !(node instanceof BrokerError);
    // A hanging broker holds the DHCP port itself.
    const others =
      node instanceof BrokerHangs
        ? []
        : await otherServers(config, isRunning ? node.processId : undefined);
    const local = [...unknownKeys, ...others];
    const problems = [...local, ...(isRunning ? problemsOf(node) : [brokerDown(node, pool)])];
    const data = {
      ...(isRunning
        ? forPrograms(node)
        : { serving: false, notServing: node.message, pool: pool ?? null }),
      warnings: [
        ...(isRunning ? node.warnings : []),
        ...local.map(({ why, next }) => `${why}: ${next}`),
      ],
      problems: problems.map(forThisHost),
      ...(cloud === undefined ? {} : { cloud }),
    };
    await showAnswer(context, command, data, (wide) =>
      [
        ...(problems.length > 0 ? [problemsText(problems, context.terminal, wide)] : []),
        ...(problems.length === 0 && isRunning && node.serving
          ? [`${context.terminal.colour("green", "The broker reports no problems.")}\n`]
          : []),
        isRunning ? forPeople(node, context.now()) : fromFiles(pool, config.poolFile),
        ...(cloud === undefined ? [] : [cloudInWords(cloud)]),
      ].join("\n"),
    );
    // A terminal has just shown the same line.
    if (!isRunning && context.terminal.screen === undefined)
      context.terminal.err(`next: ${brokerDown(node, pool).next}\n`);
    context.exit(isRunning && node.serving ? EXIT_OK : EXIT_NOT_RUNNING);
  });
}

function brokerDown(error: BrokerError, pool: PoolFile | undefined): Problem {
  const key = error instanceof BrokerHangs ? "not-serving/hangs" : "not-serving/stopped";
  return {
    code: "not-serving",
    ...problemOf(key, { why: error.message }),
    ...(pool === undefined && remedyOf("pool/missing")),
  };
}

/** Another program on this machine that answers the bridge's guests, such as the Go version. */
async function otherServers(
  config: Config,
  broker: number | undefined,
): Promise<readonly Problem[]> {
  const facts = {
    dhcpListeners: await dhcpListeners(),
    brokerProcess: broker,
    brokerState: broker === undefined ? "absent" : "running",
  } as const;
  const { state: severity, detail: why, remedy: next, commands } = checkDhcpPort(facts, config);
  const what = "The DHCP port is in use";
  return severity === "ok" ? [] : [{ code: "dhcp-port", severity, what, why, next, commands }];
}

const forPrograms = ({ forecast, ...status }: StatusAnswer) => ({
  ...status,
  since: rfc3339(status.since),
  forecast:
    forecast?.fullAt === undefined ? forecast : { ...forecast, fullAt: rfc3339(forecast.fullAt) },
});

function forPeople(status: StatusAnswer, now: number): string {
  const state = status.serving
    ? "serving"
    : `not serving: ${status.notServing ?? "no reason given"}`;
  const { condition, durability, records, detail } = status.ledger;
  const pairs = formatPairs([
    [
      "broker",
      `${state}, since ${relative(status.since, now)} (process ${status.processId}, version ${status.version})`,
    ],
    ["node", `${status.node}, platform ${status.platform}, bridge ${status.bridge}`],
    ...(status.ipv6Prefix === undefined ? [] : [["IPv6 prefix", status.ipv6Prefix] as const]),
    [
      "ledger",
      `${condition}, durability ${durability}, ${records} records${detail === undefined ? "" : `: ${detail}`}`,
    ],
    ["set-up", setupInWords(status)],
    ...(status.forecast === undefined
      ? []
      : [["pool", useInWords(status.pool, status.forecast)] as const]),
    ...(status.enlarge === undefined ? [] : [["enlarge", status.enlarge] as const]),
    ...(status.cluster === undefined ? [] : [["cluster", clusterInWords(status.cluster)] as const]),
  ]);
  return `${pairs}\n${poolTable(status.pools)}`;
}

function useInWords(pool: PoolStatus, { text }: Forecast): string {
  const { free, cooling, available = free + cooling, size, reserved = 0 } = pool;
  return `${available} of ${size} left${reserved > 0 ? `, ${reserved} reserved` : ""}; ${text}`;
}

function setupInWords({ setup }: StatusAnswer): string {
  const wrong = setup.filter(({ state }) => state === "failed" || state === "foreign");
  if (wrong.length === 0) return "complete";
  return wrong
    .map(
      ({ item, state, detail }) => `${item} ${state}${detail === undefined ? "" : ` (${detail})`}`,
    )
    .join("; ");
}

function clusterInWords({
  store,
  member,
  epoch,
  reason,
  closed,
  lag,
  unsynced,
}: ClusterStatus): string {
  const place = member
    ? `member of ${store}, epoch ${epoch}`
    : `not registered in ${store}: ${reason ?? "no reason given"}`;
  const standing = closed === undefined ? place : `${place}; accepts no new pods or VMs: ${closed}`;
  if (unsynced > 0) return `${standing}; leases ${lag} s behind, ${unsynced} unsynced`;
  return member ? `${standing}; leases up to date` : standing;
}

const poolTable = (pools: readonly PoolStatus[]): string =>
  formatTable(
    ["POOL", "SUBNET", "GATEWAY", "SIZE", "FREE", "LEASED", "OFFERED", "COOLING", "QUARANTINED"],
    pools.map((pool) => [
      pool.name,
      [pool, ...(pool.blocks ?? [])].map(({ subnet }) => subnet).join(","),
      [pool, ...(pool.blocks ?? [])].map(({ gateway = "-" }) => gateway).join(","),
      ...[pool.size, pool.free, pool.leased, pool.offered, pool.cooling, pool.quarantined].map(
        String,
      ),
    ]),
  );

function fromFiles(pool: PoolFile | undefined, path: string): string {
  return formatPairs([
    [
      "pool",
      pool === undefined
        ? `none: ${path} does not exist`
        : `${pool.subnet}, gateway ${pool.gateway}, platform ${pool.platform}, node ${pool.nodeName}`,
    ],
  ]);
}
