// What doctor checks of the node's part in its cluster.

import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";
import { type Finding, findingOf, ok, skipped } from "#core/problems/finding.ts";

type ClusterFacts = Pick<MachineFacts, "cluster" | "brokerState" | "brokerProblems">;

/** A node that is no member serves all the same. The running broker goes by the store that it was started with. */
export function checkCluster(
  { cluster, brokerState, brokerProblems }: ClusterFacts,
  { store }: Pick<DoctorConfig, "store">,
): readonly Finding[] {
  const check = "cluster";
  if (cluster?.member === true)
    return [ok(check, `is a member, epoch ${cluster.epoch ?? "unknown"}`)];
  // Only a machine that has lost its subnet reports this code as a problem, and it never registers again.
  if (brokerProblems.some(({ code, severity }) => code === "node-closed" && severity === "problem"))
    return [skipped(check, "this machine has lost its subnet")];
  if (cluster !== undefined) {
    const effect =
      cluster.closed === undefined
        ? "the node serves, but the cluster does not see its leases"
        : "new pods and VMs get no addresses";
    return [findingOf("cluster/no-member", { effect, cause: cluster.reason ?? "no reason given" })];
  }
  return store === undefined || brokerState !== "running" ? [] : [findingOf("cluster/no-store")];
}
