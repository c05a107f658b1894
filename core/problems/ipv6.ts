// Problems of the node's IPv6 set-up.

import type { Rows } from "./row.ts";

export const IPV6_PROBLEMS = {
  "ipv6/prefix": {
    severity: "problem",
    what: "pods and VMs get no IPv6 address",
    advice: "{hint}",
  },
} as const satisfies Rows;
