// The blocks that are not routed, as `status` and `doctor` show them: one report for each reason.

import type { Ip } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import type { Unrouted, UnroutedReason } from "#core/cluster/peer-routes.ts";
import { listFirst } from "#core/first-few.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";

const MAX_NAMED = 4;

type Wording = (first: Unrouted, block: string) => Omit<ProblemReport, "what">;

const WORDINGS: Readonly<Record<UnroutedReason, Wording>> = {
  "outside-ranges": (_, block) => ({
    why: "only IPv4 blocks inside the cluster's ranges are routed",
    next: `add a range that contains ${block} to the cluster, or route it yourself`,
  }),
  disputed: () => ({
    why: "more than one node claims these addresses",
    next: "resolve the overlap (docs/node-failure.md)",
    severity: "problem",
  }),
  "host-network": ({ node }) => ({
    why: "this node has an interface on a network that overlaps these addresses",
    next: `give ${node} another subnet, or renumber that network`,
    severity: "problem",
  }),
  "no-address": ({ node }) => ({
    why: `${node} has recorded no address of its own`,
    next: `start or upgrade the broker on ${node}; if the machine is gone, remove it from the cluster`,
  }),
  "bad-next-hop": ({ node, address }) => ({
    why: `the address of ${node}, ${address}, lies in the cluster's ranges or is also this node's`,
    next: "give each node its own address, and exclude the nodes' network with cocoon-net cluster edit --reserve",
    severity: "problem",
  }),
  "foreign-route": ({ address }, block) => ({
    why: `another program or an operator has a route there, which does not lead through ${address}`,
    next: `check it with ip route show ${block}; delete it to let cocoon-net route the block`,
  }),
  "other-link": ({ node, address }, block) => ({
    why: `${node} (${address}) is not on the same link as this node`,
    next: `the network needs the route ${block} via ${address}; cocoon-net nodes -o wide lists every node's address`,
  }),
};

/** For the addresses that have moved to or from this node, while routes are off. */
export function movedWithoutRoutes(ips: readonly Ip[]): ProblemReport | undefined {
  if (ips.length === 0) return undefined;
  return {
    what: `moved addresses have no route: ${listFirst(ips, MAX_NAMED)}`,
    why: "they live on another node than their subnet, and routes between nodes are off",
    next: "cocoon-net cluster edit --routes on",
    severity: "problem",
  };
}

export function unroutedReports(unrouted: readonly Unrouted[]): readonly ProblemReport[] {
  return [...Map.groupBy(unrouted, ({ reason }) => reason).values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const named = group
      .slice(0, MAX_NAMED)
      .map(({ block, node }) => `${formatPrefix(block)} of ${node}`);
    const more = group.length > MAX_NAMED ? ` and ${group.length - MAX_NAMED} more blocks` : "";
    return {
      what: `cocoon-net sets no route to ${named.join(", ")}${more}`,
      ...WORDINGS[first.reason](first, formatPrefix(first.block)),
    };
  });
}
