// Settings of a node's part in its cluster.

import * as z from "zod/mini";
import { offByDefault, setting, storeCommands, wholeNumber } from "./value-kinds.ts";

export const clusterSettings = {
  store: setting(
    "text",
    "store",
    z.optional(
      z
        .string()
        .check(
          z.refine(
            (text) => /^(etcd|rediss?(\+sentinel)?|embedded):./.test(text),
            "is not etcd://host:port, redis://host:port or embedded:/path",
          ),
        ),
    ),
    {
      placeholder: "url",
      fallback:
        "none: the node stands alone; serve has an embedded one in serve/store of the state folder",
      meaning:
        "The central store of the cluster's nodes and leases: etcd://…, redis://… or embedded:/path.",
      usedBy: storeCommands,
      isUntold: true,
    },
  ),
  warmAddresses: setting("number", "warm-addresses", z._default(wholeNumber(1, 1_024), 6), {
    placeholder: "count",
    meaning:
      "A node with --pool-size auto takes more addresses when fewer than this are available (docs/growth.md).",
    usedBy: ["daemon"],
  }),
  reclaimer: setting("switch", "reclaimer", offByDefault, {
    meaning:
      "Let this broker reclaim dead nodes' addresses. Two or three reclaimers in a cluster are enough (docs/reclaim.md).",
    usedBy: ["daemon"],
  }),
  rejoin: setting("switch", "rejoin", offByDefault, {
    meaning:
      "Set the node up again with a new subnet if its subnet was reclaimed (docs/reclaim.md).",
    usedBy: ["daemon"],
  }),
  follow: setting("switch", "follow", offByDefault, {
    meaning:
      "Fetch the address of a VM that has just left another node (local, GKE; docs/migration.md).",
    usedBy: ["daemon"],
  }),
  bgp: setting("switch", "bgp", offByDefault, {
    meaning:
      "List this node's blocks in routing table 204 for a BGP daemon, and let addresses move across routers (local; docs/routed-networks.md).",
    usedBy: ["daemon"],
  }),
  clusterNames: setting("switch", "cluster-names", offByDefault, {
    meaning:
      "Keep the trusted VM names of all nodes in hosts/cluster of the state folder (docs/vm-names.md).",
    usedBy: ["daemon"],
  }),
} as const;
