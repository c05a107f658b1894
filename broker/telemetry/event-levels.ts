// How loudly each business event is told: the one list of all kinds of events.

import type { BusinessEvent } from "#core/events.ts";

export type LogLevel = "debug" | "info" | "warn" | "error";

export const LEVELS: Readonly<Record<BusinessEvent["event"], LogLevel>> = {
  "lease.bound": "info",
  "lease.released": "info",
  "lease.freed": "debug",
  "lease.quarantined": "warn",
  "lease.found": "warn",
  "lease.orphaned": "warn",
  "store.differed": "info",
  "address.left": "info",
  "address.arrived": "info",
  "node.missing": "warn",
  "node.running": "error",
  "node.over": "error",
  "reclaim.step": "info",
  "reclaim.failed": "warn",
  "reclaim.suspended": "error",
  "reclaim.resumed": "info",
  "cooling.shortened": "info",
  "cooling.requested": "info",
  "pool.exhausted": "warn",
  "reservation.added": "info",
  "reservation.removed": "info",
  "pool.grown": "info",
  "pool.shrunk": "info",
  "attachment.refused": "warn",
  "dhcp.refused": "warn",
  "dhcp.dropped": "warn",
  "dhcp.limited": "warn",
  "dhcp.flooded": "warn",
  "port.dropped": "warn",
  "port.detached": "warn",
  "dhcp.spoofed": "warn",
  "dhcp.rogue": "warn",
};
export const eventKinds: readonly string[] = Object.keys(LEVELS);

export function levelOf(event: BusinessEvent): LogLevel {
  if (event.event === "lease.bound" && event.renewed) return "debug";
  if (event.event === "lease.released" && event.reason === "route-failed") return "error";
  return LEVELS[event.event];
}
