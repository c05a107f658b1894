// What doctor checks of the node's part in its cluster.

import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";

/** A node that is no member serves all the same. The running broker goes by the store that it was started with. */
export function checkCluster(
  { cluster, brokerState }: Pick<MachineFacts, "cluster" | "brokerState">,
  { store }: Pick<DoctorConfig, "store">,
): readonly Finding[] {
  const check = "cluster";
  if (cluster?.member === true)
    return [ok(check, `is a member, epoch ${cluster.epoch ?? "unknown"}`)];
  // The broker's own problem names the refusal and its remedy.
  if (cluster?.refused === true) return [];
  if (cluster !== undefined) {
    const effect =
      cluster.closed === undefined
        ? "the node serves, but the cluster does not see its leases"
        : "new pods and VMs get no addresses";
    return [findingOf("cluster/no-member", { effect, cause: cluster.reason ?? "no reason given" })];
  }
  return store === undefined || brokerState !== "running" ? [] : [findingOf("cluster/no-store")];
}
