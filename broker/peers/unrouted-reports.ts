// The blocks that are not routed or not delivered, as `status` and `doctor` show them: one report for each reason.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import type { Unrouted } from "#core/cluster/peer-routes.ts";
import { listFirst } from "#core/first-few.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Probed } from "./route-probes.ts";

const MAX_NAMED = 4;
const MAX_ROUTES = 16;

/** For the addresses that have moved to or from this node, while routes are off. */
export const movedWithoutRoutes = (ips: readonly Ip[]): Report | undefined =>
  ips.length === 0
    ? undefined
    : problemOf("unrouted-addresses", { ips: listFirst(ips, MAX_NAMED) });

type Claim = Omit<Unrouted, "reason">;

function factsOf(
  first: Claim,
  all: readonly Claim[],
): Record<"blocks" | "block" | "node" | "address", string> {
  const named = all.map(({ block, node }) => `${formatPrefix(block)} of ${node}`);
  const { node, address = "" } = first;
  return { blocks: listFirst(named, MAX_NAMED), block: formatPrefix(first.block), node, address };
}

export const unroutedReports = (unrouted: readonly Unrouted[]): readonly Report[] =>
  [...Map.groupBy(unrouted, ({ reason }) => reason)].flatMap(([reason, [first, ...more]]) =>
    first === undefined ? [] : problemOf(`peer-routes/${reason}`, factsOf(first, [first, ...more])),
  );

/** A block that is not delivered hides whether the way back works, so this node's block is listed with it. */
export function probeReports(findings: readonly Probed[]): readonly Report[] {
  const isForeign = ({ target, outcome }: Probed): boolean =>
    target.isDiverted && outcome !== "no-return";
  const diverted = findings.filter(isForeign).map(({ target }) => target);
  const lost = findings.filter((one) => !isForeign(one) && one.outcome !== "silent");
  const failed = lost.filter(({ target }) => target.isOnLink !== true);
  const onLink = new Set(
    lost.flatMap(({ target }) => (target.isOnLink === true ? target.node : [])),
  );
  const via = (block: Prefix, address: string): string => `${formatPrefix(block)} via ${address}`;
  const routes = new Set([
    ...failed.flatMap(({ target, outcome }) =>
      outcome === "lost" ? via(target.block, target.address) : [],
    ),
    ...failed.flatMap(({ own, target }) =>
      own === undefined ? [] : via(own.block, target.source ?? "this node"),
    ),
  ]);
  const nodes = listFirst([...new Set(failed.map(({ target }) => target.node))], MAX_NAMED);
  return [
    ...(onLink.size === 0
      ? []
      : [problemOf("peer-routes/link", { nodes: listFirst([...onLink], MAX_NAMED) })]),
    ...(routes.size === 0
      ? []
      : [problemOf("peer-routes/router", { nodes, routes: listFirst([...routes], MAX_ROUTES) })]),
    ...(diverted[0] === undefined
      ? []
      : [problemOf("peer-routes/foreign-route", factsOf(diverted[0], diverted))]),
  ];
}
