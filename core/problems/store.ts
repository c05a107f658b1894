// The table's rows for store check. The label is the check's name.

import type { Rows } from "./row.ts";

const FOLLOWERS = "{count} follow the master, and {wanted} of them must have each change";
const RAISE =
  "write ?replicas={needed} in --store on every node, and set min-replicas-to-write {needed} on every server";

export const STORE_PROBLEMS = {
  answer: { severity: "problem", advice: "{hint}" },
  latency: { advice: "give the store a faster disk, or one that is nearer; nodes keep serving" },
  "cluster/missing": {
    why: "there is no cluster: {key} is missing",
    advice: "correct the prefix in --store, or create one",
    run: "cocoon-net cluster init --platform <name> --parent <cidr> --prefix-length <length>",
  },
  "cluster/invalid": {
    severity: "problem",
    why: "{count} entries are invalid: {entries}",
    advice: "correct or delete them; docs/reference/store.md says what belongs there",
  },
  space: { why: "the store uses {percent} % of its quota of {quota} MiB", advice: "{hint}" },
  "rights/read-only": {
    why: "writes are refused: {cause}",
    advice: "none for a read-only user; otherwise {hint}",
  },
  "rights/etcd": {
    why: "any client that reaches this etcd can change every node's entries",
    advice: "turn on authentication, with the roles in docs/reference/store.md",
  },
  "rights/redis": {
    why: "Redis has no rights on single fields: any user that may write can change every node's entries",
    advice: "give readers a user without @write; use etcd where a stolen node must not harm others",
  },
  "version/etcd": {
    severity: "problem",
    why: "etcd {versions} is too old, or has a bug that lets its members diverge",
    advice: "install etcd 3.6, or the newest release of 3.5 or 3.4",
  },
  "version/redis": {
    severity: "problem",
    why: "Redis {version} has no functions",
    advice: "install Redis {oldest} or newer",
  },
  "version/hidden": {
    why: "unknown: this etcd answers Status only to root",
    advice: "upgrade to etcd 3.5.32, 3.6.12 or later, which answer Status to every user",
  },
  "members/no-leader": {
    severity: "problem",
    why: "its members have no leader",
    advice: "start members until more than half of them run",
  },
  "members/silent": {
    why: "no answer from {members}",
    advice: "start that member, or correct --store",
  },
  alarms: {
    severity: "problem",
    advice: "for NOSPACE, compact and defragment etcd or raise its quota, then run",
    run: "etcdctl alarm disarm",
  },
  "durability/hidden": {
    why: "its settings are hidden from this user",
    advice: "check that its configuration has appendfsync always",
  },
  "durability/lacking": {
    severity: "problem",
    why: "could lose what it acknowledges: it lacks {settings}",
    advice:
      "set that in its configuration (CONFIG SET, then CONFIG REWRITE), or in the provider's console",
  },
  disk: {
    severity: "problem",
    why: "its last write ended with {status}",
    advice: "check its disk and its log",
  },
  mode: {
    why: "this server is part of a Redis Cluster: the store stops when its slot moves",
    advice: "use a Redis with cluster-enabled no, alone or behind sentinels",
  },
  "replicas/missing": {
    severity: "problem",
    why: "{count} follow the master, {wanted} must have each change",
    advice: "start the others",
  },
  "replicas/minority": {
    severity: "problem",
    why: `${FOLLOWERS}: after a split two masters could give different answers`,
    advice: RAISE,
  },
  "replicas/some": {
    why: `${FOLLOWERS}: a change is lost when one of the others becomes the master`,
    advice: `${RAISE}; writes then stop while a replica is down`,
  },
} as const satisfies Rows;
