// The problems of a cluster's page, from its rows of nodes and pools.

import { firstFew } from "#core/first-few.ts";
import { type SeenNode, problemsOfNode } from "#cluster/read-nodes.ts";
import type { PageProblem, Usage } from "#web/view.ts";

export const NEARLY_FULL_PERCENT = 90;
const MAX_NAMED = 3;

export function problemsOf(
  nodes: readonly Usage[],
  pools: readonly Usage[],
): readonly PageProblem[] {
  const down = nodes.filter(({ severity }) => severity === "problem");
  const groups = [
    {
      rows: down,
      severity: "problem",
      kind: "Node",
      state: "not ready",
      next: down.length === 1 ? `cocoon-net node show ${down[0]?.name}` : "cocoon-net nodes",
    },
    ...byFullness(
      nodes,
      "Node",
      "run cocoon-net status on the node; it prints the command that enlarges the pool",
    ),
    ...byFullness(pools, "Pool", "cocoon-net pools tree"),
  ];
  return groups
    .filter(({ rows }) => rows.length > 0)
    .map(({ rows, kind, state, severity, next }) => ({
      severity,
      what:
        rows.length === 1
          ? `${kind} ${rows[0]?.name} is ${state}`
          : `${rows.length} ${kind.toLowerCase()}s are ${state}`,
      why: describe(rows),
      next,
    }));
}

const byFullness = (rows: readonly Usage[], kind: string, next: string) =>
  [true, false].map((isFull) => ({
    rows: rows.filter(
      ({ severity, percent }) => severity === "warning" && percent >= 100 === isFull,
    ),
    severity: "warning",
    kind,
    state: isFull ? "full" : "nearly full",
    next,
  }));

/** The nodes' own reports, one entry for each kind. The rows already show how full a node is. */
export function reportedByNodes(nodes: readonly SeenNode[]): readonly PageProblem[] {
  const reports = nodes
    .flatMap((seen) => problemsOfNode(seen).map((problem) => ({ ...problem, node: seen.node })))
    .filter(({ code }) => code !== "pool-filling" && code !== "pool-full");
  const kinds = Map.groupBy(reports, ({ code, severity }) => `${code} ${severity}`);
  return [...kinds.values()].flatMap((kind) => {
    const others = new Set(kind.map(({ node }) => node)).size - 1;
    return kind.slice(0, 1).map(({ node, severity, what, why, next }) => ({
      severity,
      what: `${node}${others === 0 ? "" : ` and ${others} more`}: ${what}`,
      why,
      next: `on the node: ${next}`,
    }));
  });
}

function describe(rows: readonly Usage[]): string {
  const named = rows
    .toSorted((one, other) => other.percent - one.percent)
    .map(
      ({ name, status, used }) =>
        `${name}${status === "Ready" ? "" : ` (${status === "Suspect" ? "Suspect: no heartbeat" : status})`} uses ${used} addresses`,
    );
  return firstFew(named, MAX_NAMED).join("; ");
}
