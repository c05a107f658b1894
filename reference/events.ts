// The reference of events.

import { LEVELS } from "#broker/telemetry/event-levels.ts";
import type { BusinessEvent } from "#core/events.ts";
import { code, table } from "./table.ts";

const MEANINGS: Readonly<Record<string, string>> = {
  "lease.bound": "An address was leased. Renewals are logged at debug level.",
  "lease.released": "A lease ended; `reason` says why. A failed route is logged as an error.",
  "lease.freed": "An address is free again after cooling or quarantine.",
  "lease.quarantined": "An address was taken out of use because of a conflict.",
  "lease.found": "An address is in use without a record.",
  "lease.orphaned": "The holder of an address is gone without releasing it.",
  "store.differed": "The central store differed from the ledger and was corrected.",
  "address.left": "An address moved to another node.",
  "address.arrived": "An address moved to this node.",
  "node.missing": "A node has stopped sending heartbeats.",
  "node.running": "A node sends no heartbeats, but its machine is running.",
  "node.over": "This node has lost its subnet, and its leases have ended.",
  "reclaim.step": "The reclaim of a dead node's addresses advanced.",
  "reclaim.failed": "A cloud call of a reclaim failed and will be retried.",
  "reclaim.suspended": "Reclaim stopped because many nodes fell silent together.",
  "reclaim.resumed": "Reclaim is active again.",
  "cooling.shortened": "A cooling address was reused because no other was free.",
  "cooling.requested": "A container asked for a cooling address and got it.",
  "pool.exhausted": "A request was refused because the pool is full.",
  "reservation.added": "An address was reserved for a MAC or a VM name.",
  "reservation.removed": "A reservation was removed.",
  "pool.grown": "The pool gained addresses.",
  "pool.shrunk": "The pool released unused addresses.",
  "attachment.refused": "An ADD arrived after its container's DEL.",
  "dhcp.refused": "A DHCP request was refused; `reason` says why.",
  "dhcp.dropped":
    "A DHCP message got no answer; `reason` says why. At most five are logged a second.",
  "dhcp.limited": "A bridge port asked for more addresses than its limit.",
  "dhcp.flooded": "A bridge port sent too many DHCP requests.",
  "port.dropped": "The guards dropped frames of a VM.",
  "port.detached": "The port of a running VM left the bridge.",
  "dhcp.spoofed": "A DHCP message used the MAC of a VM on another port.",
  "dhcp.rogue": "Another DHCP server answers on the bridge.",
} satisfies Record<BusinessEvent["event"], string>;

export const eventsReference = (): string => `# Events

The broker logs each event and counts it in \`cocoon_net_events_total\`. \`cocoon-net events\` lists them.

${table(
  ["event", "log level", "meaning"],
  Object.entries(LEVELS).map(([name, level]) => [code(name), level, MEANINGS[name] ?? ""]),
)}`;
