// Everything that can go wrong in the broker without ending it. Labels and codes are promised to users: add rows, and rename none.

import type { Ip } from "#core/address/address.ts";
import type { RouteChange, Verb } from "#core/decide/effects.ts";
import type { BusinessEvent } from "#core/events.ts";

export const LOG = "journalctl -u cocoon-net -p warning";
const DISK = "check the state folder's disk: df -h; dmesg";
/** Each report of such a problem brings its own headline and remedy. */
const VARIES = undefined;

/** The headline and the remedy of each problem, by its label in `cocoon_net_warnings`. */
const PROBLEMS = {
  "addresses of pool.json": ["Changes of pool.json cannot be applied", "cocoon-net config check"],
  addresses: ["Leased addresses are missing from pool.json", "cocoon-net fsck"],
  cluster: ["The cluster does not see this node's leases", "cocoon-net store check"],
  "cluster-conflict": ["Another node has this node's addresses", "cocoon-net nodes"],
  conflist: ["The CNI configuration cannot be written", "cocoon-net conflist"],
  conntrack: [
    "A reused address may receive its last holder's connections",
    "modprobe nf_conntrack_netlink (kernel option CONFIG_NF_CT_NETLINK)",
  ],
  "default network": ["Pods use another network by default", "cocoon-net conflist --make-default"],
  "dhcp socket": ["The DHCP server cannot listen", "cocoon-net doctor"],
  found: ["Addresses are in use by unknown holders", "cocoon-net leases unknown"],
  "go-leases": ["The Go version's lease file cannot be imported", LOG],
  growth: ["The pool cannot grow", LOG],
  import: ["The lease file contradicted the ledger", "cocoon-net leases --state quarantined"],
  "leases.json": ["The lease file has invalid entries", "cocoon-net fsck --repair"],
  ledger: ["The ledger cannot be written", DISK],
  "lost DHCP requests": ["DHCP requests do not reach the broker", "nft list ruleset"],
  metrics: ["Metrics are not served", "free the port, or change --metrics-addr"],
  mirror: ["The lease file cannot be written", DISK],
  "moved-addresses": ["Moved addresses cannot be verified", "cocoon-net nodes"],
  moves: ["An address move is stuck", "cocoon-net nodes"],
  mtu: ["Containers have an outdated MTU", "restart those containers"],
  namespaces: ["Some containers cannot be checked", LOG],
  node: ["The node's network cannot be set up", LOG],
  "node.json": ["The record of the node's set-up cannot be used", DISK],
  "pool.json": [
    "pool.json is not served as written",
    "if the file is right: systemctl restart cocoon-net",
  ],
  reconciler: ["Addresses of deleted containers may stay leased", "cocoon-net fsck"],
  reload: ["The settings were not reloaded", "cocoon-net config check"],
  "route resync": ["Host routes cannot be repaired", "cocoon-net fsck"],
  setup: ["Part of the node's network set-up is wrong", LOG],
  spool: ["Spooled releases cannot be applied", "cocoon-net fsck"],
  uplinks: ["Routes to other hosts cannot be kept in place", "cocoon-net doctor"],
  "watch for DHCP servers": ["Other DHCP servers are not detected", LOG],
  "web page": ["The web page is not served", "cocoon-net config check"],
  strangers: [
    "Another program uses addresses of the pool",
    "cocoon-net leases --state quarantined",
  ],
  "block-removal": ["A drained block cannot be removed", LOG],
  "draining-block": ["A block is being drained", "cocoon-net leases"],
  "kubernetes.json": ["The record of the node's range cannot be written", DISK],
  "block of node access": VARIES,
  "block of the metadata server": VARIES,
  "cluster-reservations": VARIES,
  "cocoon-daemon": VARIES,
  "control-socket": VARIES,
  "detached ports": VARIES,
  "dhcp settings": VARIES,
  "disk-full": VARIES,
  "dropped frames": VARIES,
  "duplicate-address": VARIES,
  follow: VARIES,
  "exception for VRRP": VARIES,
  "frame log": VARIES,
  "guard settings": VARIES,
  "guard tables": VARIES,
  "guest conflist": VARIES,
  "guest MAC check": VARIES,
  history: VARIES,
  "hosts-file": VARIES,
  "host lock": VARIES,
  "isolation rule": VARIES,
  kubelet: VARIES,
  "kubernetes-api": VARIES,
  "kubernetes-node": VARIES,
  "kubernetes-range": VARIES,
  "limit of DHCP requests": VARIES,
  "lost rules": VARIES,
  metadata: VARIES,
  "missing-addresses": VARIES,
  "node access": VARIES,
  "node-closed": VARIES,
  "not-serving": VARIES,
  "other-allocator": VARIES,
  "other DHCP servers": VARIES,
  "peer-file": VARIES,
  "peer-routes": VARIES,
  "peer-routes-failed": VARIES,
  settings: VARIES,
  "setup-copy": VARIES,
  "unrouted-addresses": VARIES,
  "vm-names": VARIES,
  "store-behind": VARIES,
  "store-space": VARIES,
  "store-usage-unknown": VARIES,
  "strict guest isolation": VARIES,
} as const satisfies Record<string, readonly [what: string, next: string] | undefined>;

export type Label = keyof typeof PROBLEMS;
/** These problems may be reported by their cause alone. */
export type ExplainedLabel = {
  [One in Label]: (typeof PROBLEMS)[One] extends undefined ? never : One;
}[Label];

/** The code in `status` and `cocoon_net_problems`, such as `pool-json` for `pool.json`. */
export const codeOf = (label: Label): string => label.toLowerCase().replaceAll(/\W+/g, "-");

export function explain(label: Label, why: string): { what: string; why: string; next: string } {
  const [what, next] = PROBLEMS[label] ?? [label, LOG];
  return { what, why, next };
}

/** Failures of tasks that are listed as a problem until the task recovers. */
const lasting = {
  addresses: "addresses of pool.json",
  conflist: "conflist",
  conntrack: "conntrack",
  "dhcp-socket": "dhcp socket",
  metrics: "metrics",
  mirror: "mirror",
  reconciler: "reconciler",
  "rogue-watch": "watch for DHCP servers",
  "route-resync": "route resync",
  spool: "spool",
  uplinks: "uplinks",
  web: "web page",
} as const satisfies Record<string, ExplainedLabel>;

/** What the log calls each failure that needs no further word. */
const names = {
  ...lasting,
  "addresses-in-use": "addresses in use",
  commit: "commit",
  "after-commit": "after a commit",
  "dhcp-reply": "dhcp reply",
  "guest-mac-check": "guest MAC check",
  "kernel-watch": "kernel watch",
  "lease-extension": "extension of leases",
  "lost-requests": "search for lost DHCP requests",
} as const;

type Named =
  | { readonly kind: keyof typeof names; readonly lasts?: undefined }
  /** Its end is reported too. */
  | { readonly kind: keyof typeof lasting; readonly lasts: true };
export type Trouble =
  | Named
  /** A listener failed when it was told of the event. */
  | { readonly kind: "event"; readonly event: BusinessEvent["event"] }
  | { readonly kind: "fsck-repair"; readonly step: string }
  | { readonly kind: "namespace"; readonly ip: Ip }
  | { readonly kind: "route"; readonly change: RouteChange }
  | { readonly kind: "spooled-release"; readonly file: string }
  /** A command was refused, and its changes could not be taken back yet. */
  | { readonly kind: "undo"; readonly verb: Verb };

/** Without an error: the trouble is over. */
export type ReportTrouble = (trouble: Trouble, error: Error | undefined) => void;

/** For a keeper: its trouble as long as it lasts. */
export function whileItLasts(report: ReportTrouble, kind: keyof typeof lasting) {
  const about = { kind, lasts: true } as const;
  return {
    trouble: (error: Error) => report(about, error),
    recovered: () => report(about, undefined),
  };
}

/** What the trouble is about, in a few words. */
export function troubleText(trouble: Trouble): string {
  if (isNamed(trouble)) return names[trouble.kind];
  switch (trouble.kind) {
    case "event":
      return `reporting ${trouble.event}`;
    case "fsck-repair":
      return `repairing ${trouble.step}`;
    case "namespace":
      return `namespace of ${trouble.ip}`;
    case "route":
      return `route ${trouble.change.op} ${trouble.change.ip}`;
    case "spooled-release":
      return `spooled release ${trouble.file}`;
    case "undo":
      return `undoing a refused ${trouble.verb}`;
  }
}

/** Undefined for a failure that is only logged. */
export const labelOf = (trouble: Trouble): ExplainedLabel | undefined =>
  isNamed(trouble) && trouble.lasts === true ? lasting[trouble.kind] : undefined;

const isNamed = (trouble: Trouble): trouble is Named => trouble.kind in names;
