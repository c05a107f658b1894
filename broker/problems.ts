// Failures of the broker's tasks that do not end it: their names in the log, and their problems.

import type { Ip } from "#core/address/address.ts";
import type { RouteChange, Verb } from "#core/decide/effects.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { ExplainedLabel } from "#core/problems/table.ts";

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
  absences: "record of absent VMs",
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
