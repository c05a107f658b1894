// The table's rows for a node's part in its cluster, for moves, and for the cluster's page.

import { RETRIES, type Rows } from "./row.ts";

const MOVE = "cocoon-net move {ip} --to {node}";
const STORE_CHECK = "cocoon-net store check";

export const CLUSTER_PROBLEMS = {
  cluster: { what: "The cluster does not see this node's leases", run: STORE_CHECK },
  "cluster/refused": { what: "The cluster refuses this node", advice: "{hint}" },
  "cluster-conflict": {
    what: "Another node has this node's addresses",
    advice: "the broker checks this again when it reaches the store",
  },
  "cluster-conflict/found": { severity: "problem", what: "{stopped}", advice: "{hint}" },
  "node-closed": { what: "The node accepts no new pods or VMs", run: "cocoon-net nodes" },
  "node-closed/replaced": {
    severity: "problem",
    what: "This machine has lost its subnet, and accepts no pods or VMs",
    advice: "stop its VMs and containers, then remove its set-up; init or adopt joins it again",
    run: "systemctl stop cocoon-net && cocoon-net teardown",
  },
  "store-behind": {
    what: "The central store lacks this node's newest leases",
    why: "{unsynced} addresses have been waiting for up to {lag} s",
    run: STORE_CHECK,
  },
  "store-space": { what: "the central store is filling up", advice: "{hint}" },
  "store-usage-unknown": { what: "it is unknown how full the central store is", advice: "{hint}" },
  "setup-copy": {
    what: "a replacement of this node would lack its newest settings and reservations",
    advice: "{hint}",
  },
  "cluster-reservations": {
    what: "VM {name} has two reservations in the cluster",
    why: "this node reserves {ip}, and {node} reserves {other}",
    advice: "remove the reservation on {node}, or this one",
    run: "cocoon-net reserve --remove {ip}",
  },
  "moved-addresses": { what: "Moved addresses cannot be verified", advice: RETRIES },
  moves: {
    what: "An address move is stuck",
    why: "moving to this node for more than ten minutes: {ips}",
    run: MOVE,
  },
  "restored-store": {
    what: "the move of {ips} waits for {other}",
    why: "{other} may serve the address: it has not checked the store since a restore or a pause of reclaim",
    advice: "start its broker; if no address has moved to {other} since the backup",
    run: "cocoon-net reclaim resume --without {other}",
  },
  "missing-addresses": {
    what: "{ips} had moved, and the store did not know where to",
    why: "the store lost keys, or this node's disk is an old copy",
    advice: "if why --cluster finds no holder of {ip} once all nodes are Ready",
    run: MOVE,
  },
  "contested-addresses": {
    severity: "problem",
    what: "{ip} is in use on this node and on {other}, so neither allocates it",
    why: "their records differ, because the store or a node's disk was restored",
    advice:
      "on one of the two nodes, stop the VM or pod, and remove its lease and reservation with leases --forget and reserve --remove",
  },
  "homeless-addresses": {
    what: "outside hosts may not reach {ips}",
    why: "their traffic entered through the node of their subnet, which has left the cluster",
    advice:
      "on your router, route each address to {node}; this warning stays until the VMs have other addresses",
  },
  "unrouted-addresses": {
    severity: "problem",
    what: "moved addresses have no route: {ips}",
    why: "they live on another node than their subnet, and routes between nodes are off",
    run: "cocoon-net cluster edit --routes on",
  },
  "follow/failed": {
    what: "VM {vm} did not get its address {ip} from another node",
    advice: "when that is resolved, restart the VM, or first run",
    run: MOVE,
  },
  "follow/stranded": {
    what: "VM {vm} on port {port} has no network",
    why: "its address {ip} is still on {old}, {cause}",
    advice: "{first}if the VM no longer runs on {old}",
    run: "cocoon-net move {subject} --to {node}",
  },
  floating: {
    what: "VM {name} cannot take over the floating address {ip}",
    why: "the VM has moved to another node, and a floating address stays on its own",
    advice: "migrate the VM back, or reserve the address for the VMs that remain",
  },
  "page/store": { severity: "problem", what: "The store cannot be read", run: STORE_CHECK },
  "page/node-down": { severity: "problem", what: "{what}", run: "cocoon-net node show {node}" },
  "page/nodes-down": { severity: "problem", what: "{what}", run: "cocoon-net nodes" },
  "page/node-full": {
    what: "{what}",
    advice: "on the node, this prints the command that enlarges the pool",
    run: "cocoon-net status",
  },
  "page/pool-full": { what: "{what}", run: "cocoon-net pools tree" },
} as const satisfies Rows;
