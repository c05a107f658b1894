// Problems of the node's IPv6 set-up.

import type { Rows } from "./row.ts";

export const IPV6_PROBLEMS = {
  "ipv6/prefix": {
    severity: "problem",
    what: "pods and VMs get no IPv6 address",
    advice: "{hint}",
  },
  "cluster ipv6/refused": {
    severity: "problem",
    what: "This node does not use the cluster's IPv6 prefix",
    advice: "{hint}",
  },
  "cluster ipv6/differs": {
    severity: "problem",
    what: "IPv6 does not reach the VMs and pods of other nodes",
    why: "this node's IPv6 prefix is {own}, and the cluster's is {cluster}",
    advice:
      "set the prefix with --ipv6-prefix of cluster edit, and give the nodes none of their own",
  },
  "peer-routes/no-ipv6-address": {
    severity: "problem",
    what: "cocoon-net sets no route to {blocks}",
    why: "{node} has recorded no IPv6 address at which this node can reach it",
    advice:
      "upgrade the broker on {node}, and turn IPv6 on for its primary NIC; behind a router that NIC needs a routed IPv6 address",
  },
} as const satisfies Rows;
