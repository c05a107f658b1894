// The table's rows for the node's pool and pool.json.

import { RELOAD, RESTART, RETRIES, type Rows } from "./row.ts";

const NOT_SERVED = "pool.json is not served as written";

export const POOL_PROBLEMS = {
  // Their remedy is one of the rows `enlarge`.
  "pool-full": { severity: "problem", what: "The pool is full", advice: "enlarge the pool" },
  "pool-filling": { what: "The pool is filling up", advice: "enlarge the pool" },
  "enlarge/pod-cidr": {
    advice:
      "add a node, or give new Nodes a larger podCIDR (kube-controller-manager --node-cidr-mask-size)",
  },
  "enlarge/node": {
    advice: "add a node: this one has all the addresses that its interfaces and subnet allow",
  },
  "enlarge/by-hand": {
    advice:
      "assign more addresses to the node's interfaces in the cloud, list them in pool.json, then run",
    run: RESTART,
  },
  "enlarge/movable": { advice: "add a node: a node with movable addresses keeps its size" },
  "enlarge/size": { run: "cocoon-net {setUp} --pool-size {size}" },
  // The broker sets up new interfaces only when it starts.
  "enlarge/interfaces": { run: `cocoon-net init --pool-size {size} && ${RESTART}` },
  "enlarge/attached": {
    advice: "attach an unused range to the machine in the cloud, then run",
    run: "cocoon-net pool add <cidr> --attached",
  },
  "enlarge/cluster": { run: "cocoon-net pool add" },
  "enlarge/block": { run: "cocoon-net pool add <unused cidr>" },
  "pool.json": { what: NOT_SERVED, advice: "correct the file, then run", run: RESTART },
  "pool.json/restart": { what: NOT_SERVED, advice: "if the file is right", run: RESTART },
  "pool.json/reload": { what: NOT_SERVED, advice: "if the file is right", run: RELOAD },
  "pool.json/unreadable": {
    what: NOT_SERVED,
    advice: "put a valid file back before the broker restarts",
  },
  "addresses of pool.json": { what: "Changes of pool.json cannot be applied", advice: RETRIES },
  addresses: {
    what: "Leased addresses are missing from pool.json",
    advice: "put them back into pool.json, or restart their holders; to see the holders",
    run: "cocoon-net leases",
  },
  growth: { what: "The pool cannot grow", advice: RETRIES },
  "block-removal": { what: "A drained block cannot be removed", advice: RETRIES },
  "draining-block": { what: "A block is being drained", run: "cocoon-net leases" },
} as const satisfies Rows;
