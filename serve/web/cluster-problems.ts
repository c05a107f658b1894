// The problems of a cluster's page, from its rows of nodes and pools.

import { firstFew } from "#core/first-few.ts";
import { problemOf } from "#core/problems/table.ts";
import { type SeenNode, problemsOfNode } from "#cluster/read-nodes.ts";
import type { PageProblem, Usage } from "#web/view.ts";

export const NEARLY_FULL_PERCENT = 90;
const MAX_NAMED = 3;

export function problemsOf(
  nodes: readonly Usage[],
  pools: readonly Usage[],
): readonly PageProblem[] {
  const down = nodes.filter(({ severity }) => severity === "problem");
  const key = down.length === 1 ? "page/node-down" : "page/nodes-down";
  return [
    ...problemOfRows(key, down, "Node", "not ready"),
    ...byFullness("page/node-full", nodes, "Node"),
    ...byFullness("page/pool-full", pools, "Pool"),
  ];
}

type PageKey = `page/${"node-down" | "nodes-down" | "node-full" | "pool-full"}`;

function problemOfRows(key: PageKey, rows: readonly Usage[], kind: string, state: string) {
  const [first] = rows;
  if (first === undefined) return [];
  const what =
    rows.length === 1
      ? `${kind} ${first.name} is ${state}`
      : `${rows.length} ${kind.toLowerCase()}s are ${state}`;
  return [problemOf(key, { what, why: describe(rows), node: first.name })];
}

const byFullness = (key: PageKey, rows: readonly Usage[], kind: string) =>
  [true, false].flatMap((isFull) => {
    const found = rows.filter(
      ({ severity, percent }) => severity === "warning" && percent >= 100 === isFull,
    );
    return problemOfRows(key, found, kind, isFull ? "full" : "nearly full");
  });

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
