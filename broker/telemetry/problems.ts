// The one list of the node's problems, which status, doctor, the web page and the metrics all show.

import type { ClusterStatus, PoolStatus } from "#api/contract.ts";
import type { Forecast, Problem } from "#api/problems.ts";
import { type Remedy, rewriteCommands } from "#core/problems/row.ts";
import { type Label, PROBLEMS, codeOf, explain, problemOf } from "#core/problems/table.ts";
import { DAY, type Millis } from "#core/time.ts";
import { withHostHints } from "#service/host-hints.ts";
import type { Health, ProblemReport } from "./health.ts";

const MEBIBYTE = 2 ** 20;
/** The history stops here too. */
const LEAST_FREE_BYTES = 16 * MEBIBYTE;
/** Seconds; the alert rule has the same limit. */
const MAX_LAG = 300;

export interface ProblemSources {
  readonly health: Pick<Health, "unfit" | "isReplaced" | "reports" | "warned">;
  readonly pool: PoolStatus & { readonly available: number };
  readonly forecast: Forecast;
  /** The command that enlarges the pool. */
  readonly enlarge: Remedy;
  /** The node takes more addresses by itself. */
  readonly isGrowing: boolean;
  readonly cluster: ClusterStatus | undefined;
  readonly refused: readonly Problem[];
  readonly history: ProblemReport | undefined;
  /** Undefined where the file system reports no size. */
  readonly disk: { readonly folder: string; readonly freeBytes: number } | undefined;
  /** How pool.json differs from what the broker serves. */
  readonly changed: readonly string[];
  readonly now: Millis;
}

/** Problems first, then warnings. */
export function listProblems(sources: ProblemSources): Problem[] {
  const { health, cluster, disk } = sources;
  // The other problems would be about addresses that are another node's now, and their remedies could harm that node.
  if (health.isReplaced && cluster?.closed !== undefined) {
    const report = problemOf("node-closed/replaced", { why: cluster.closed });
    return [forThisHost({ code: "node-closed", ...report })];
  }
  const problems: Problem[] = [];
  const add = (label: Label, report: string | ProblemReport): void => {
    const text = typeof report === "string" ? explain(label, report) : report;
    problems.push({ code: codeOf(label), ...text });
  };
  if (health.unfit !== undefined) add("not-serving", health.unfit);
  if (disk !== undefined && disk.freeBytes < LEAST_FREE_BYTES) {
    const mebibytes = Math.floor(disk.freeBytes / MEBIBYTE);
    add("disk-full", problemOf("disk-full", { folder: disk.folder, mebibytes }));
  }
  problems.push(...poolProblems(sources));
  if (cluster?.closed !== undefined) add("node-closed", cluster.closed);
  if (cluster !== undefined && cluster.lag > MAX_LAG)
    add("store-behind", problemOf("store-behind", cluster));
  const reports = health.reports();
  const portOf = ({ report }: (typeof reports)[number]) =>
    typeof report === "string" ? undefined : report.port;
  // An address that has not followed its VM is the cause of that port's dropped frames.
  const stranded = new Set(reports.flatMap((one) => (one.label === "follow" && portOf(one)) || []));
  for (const one of reports)
    if (one.label !== "dropped frames" || !stranded.has(portOf(one) ?? ""))
      add(one.label, one.report);
  for (const why of sources.changed) add("pool.json", problemOf(poolFileKey(why), { why }));
  if (sources.history !== undefined) add("history", sources.history);
  const rank = ({ severity }: Problem): number => (severity === "problem" ? 0 : 1);
  // This cause is gone as soon as the pool has an available address.
  const refused = sources.refused.filter(
    ({ why }) => why !== PROBLEMS["client-refused/node-pool"].why || sources.pool.available === 0,
  );
  return [...problems, ...refused].map(forThisHost).sort((one, other) => rank(one) - rank(other));
}

const forThisHost = (problem: Problem): Problem => ({
  ...problem,
  why: withHostHints(problem.why),
  next: withHostHints(problem.next),
  commands: rewriteCommands(problem.commands ?? [], withHostHints),
});

/** A restart would fail on a file that is gone or invalid. */
function poolFileKey(difference: string) {
  if (difference.includes("; reload the broker")) return "pool.json/reload";
  return difference.includes("; restart the broker") ? "pool.json/restart" : "pool.json/unreadable";
}

function poolProblems({
  pool,
  forecast,
  isGrowing,
  health,
  now,
  enlarge,
}: ProblemSources): readonly Problem[] {
  if (isGrowing && !health.warned().includes("growth")) return [];
  const left = pool.available;
  const states = (["leased", "offered", "reserved", "quarantined"] as const)
    .filter((state) => (pool[state] ?? 0) > 0)
    .map((state) => `${pool[state]} ${state}`);
  const use = [`${left} of ${pool.size} addresses are left`, ...states].join(", ");
  if (left === 0) return [{ code: "pool-full", ...explain("pool-full", use), ...enlarge }];
  const isSoon = (forecast.fullAt ?? Infinity) - now < DAY && left < pool.size / 2;
  if (!isSoon && left >= pool.size / 10) return [];
  const why = forecast.fullAt === undefined ? use : `${use}; ${forecast.text}`;
  return [{ code: "pool-filling", ...explain("pool-filling", why), ...enlarge }];
}
