// The table's rows for VMs that route for others.

import { RETRIES, type Rows } from "./row.ts";

const NO_ROUTER = {
  why: "dhcp.routes names this router, but no running VM of this node has its address",
  advice: "start the router VM on this node with that address reserved, or correct dhcp.routes",
} as const;

export const ROUTER_PROBLEMS = {
  "router VMs/off": { ...NO_ROUTER, what: "packets for the router {ip} reach no VM" },
  "router VMs/elsewhere": { ...NO_ROUTER, what: "packets for the router {ip} may bypass it" },
  "router VMs/diverted": {
    what: "packets for {prefix} do not reach the VM {ip}",
    why: "the host's route to {destination} leads elsewhere, and the broker does not override it",
    advice: "if the VM should get them",
    run: "ip route replace {prefix} via {ip}",
  },
  "router VMs/failed": {
    severity: "problem",
    what: "routes to the source prefixes of VMs are missing",
    advice: RETRIES,
  },
} as const satisfies Rows;
