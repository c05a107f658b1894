// What doctor checks of the node's part in its cluster.

import { type Finding, ok, warning } from "./finding.ts";
import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";

/** A node that is no member serves all the same. The running broker goes by the store that it was started with. */
export function checkCluster(
  { cluster, brokerState }: Pick<MachineFacts, "cluster" | "brokerState">,
  { store }: Pick<DoctorConfig, "store">,
): readonly Finding[] {
  const check = "cluster";
  if (cluster?.member === true)
    return [ok(check, `is a member, epoch ${cluster.epoch ?? "unknown"}`)];
  if (cluster !== undefined)
    return [
      warning(
        check,
        `is not a member: ${cluster.reason ?? "no reason given"}`,
        "remove the cause, and see `cocoon-net store check`; the node then registers by itself",
        cluster.closed === undefined
          ? "the node serves, but the cluster does not see its leases"
          : "new pods and VMs get no addresses",
      ),
    ];
  if (store === undefined || brokerState !== "running") return [];
  return [
    warning(
      check,
      "a central store is set, and the running broker was started without one",
      "systemctl restart cocoon-net; if that changes nothing, set `store` where the service reads it",
    ),
  ];
}
