// What happens, told once: each business event becomes one log line, one metric and one entry of the recent events.

import type { DestinationStream, Logger } from "pino";
import type { BusinessEvent } from "#core/events.ts";
import { describeOwner, ownerInWords } from "#core/ledger/lease.ts";
import { lesseeInWords, withoutPlaceholder } from "#core/ledger/static-lease.ts";
import type { Millis } from "#core/time.ts";
import { type LogLevel, levelOf } from "./event-levels.ts";
import { createLogDestination } from "#service/log-destination.ts";
import { type LogFormat, lineStyle, openLog } from "#service/log.ts";
import { type Metrics, createMetrics } from "./metrics.ts";

/** Events kept in memory for `why` and for those who begin to read events. */
export const RECENT_EVENTS = 4_096;
/** How long the events of VMs or pods that start together wait. A crash loses their log lines. */
const BURST_DELAY: Millis = 100;

/** The pod or VM that an event is about. */
export interface Client {
  readonly name?: string | undefined;
  readonly mac?: string | undefined;
  readonly port?: string | undefined;
}

/** A business event, when it happened and its fields; `owner` also in words. */
export interface RecordedEvent extends Client {
  readonly at: Millis;
  readonly event: BusinessEvent["event"];
  readonly [field: string]: unknown;
}

export interface Telemetry {
  readonly log: Logger;
  readonly metrics: Metrics;
  /** The one way in which a business event is told. */
  record(event: BusinessEvent): void;
  /** {@link record} after the replies: a single event at the end of this turn, several after their burst. Events keep their order. */
  recordSoon(event: BusinessEvent): void;
  /** Records the events that wait. */
  flush(): void;
  /** Recent events, oldest first; of one address when `ip` is given. */
  recent(ip?: string): readonly RecordedEvent[];
  /** Calls back for each event from now on, until the answer is called. A listener must not throw. */
  subscribe(listener: (recorded: RecordedEvent, event: BusinessEvent) => void): () => void;
  /** Adds the client's name, MAC and port to each event from now on. */
  identifyBy(clientOf: (event: BusinessEvent) => Client): void;
}

/** Lines go to `destination` (default: standard error). Nothing here throws, whatever becomes of them. */
export function createTelemetry(options: {
  readonly level: LogLevel;
  readonly format?: LogFormat | undefined;
  readonly now: () => Millis;
  readonly destination?: DestinationStream;
}): Telemetry {
  const standardError = createLogDestination(undefined, lineStyle(options.format));
  const destination = options.destination ?? standardError;
  const log = openLog(options.level, destination);
  const metrics = createMetrics(() => standardError.lost());
  const ring: RecordedEvent[] = [];
  let next = 0;
  const listeners = new Set<Parameters<Telemetry["subscribe"]>[0]>();
  let clientOf: (event: BusinessEvent) => Client = () => ({});
  const waiting: [RecordedEvent, BusinessEvent][] = [];
  const described = (event: BusinessEvent) => describe(event, options.now(), clientOf(event));
  let burst: NodeJS.Timeout | undefined;

  function publish(recorded: RecordedEvent, event: BusinessEvent): void {
    ring[next] = recorded;
    next = (next + 1) % RECENT_EVENTS;
    metrics.event(event);
    const { at: _at, ...fields } = recorded;
    log[levelOf(event)](fields, messageOf(event));
    for (const listener of listeners) listener(recorded, event);
  }

  function flush(): void {
    if (waiting.length === 0) return;
    clearTimeout(burst);
    burst = undefined;
    for (const [recorded, event] of waiting.splice(0)) {
      try {
        publish(recorded, event);
      } catch (thrown) {
        log.warn(`the event ${event.event} could not be recorded: ${String(thrown)}`);
      }
    }
  }

  function endTurn(): void {
    if (waiting.length > 1) burst ??= setTimeout(flush, BURST_DELAY);
    else flush();
  }

  function recent(): RecordedEvent[] {
    flush();
    return [...ring.slice(next), ...ring.slice(0, next)];
  }

  return {
    log,
    metrics: {
      ...metrics,
      text() {
        flush();
        return metrics.text();
      },
    },
    flush,
    record(event) {
      flush();
      publish(described(event), event);
    },
    recordSoon(event) {
      if (waiting.push([described(event), event]) === 1) setImmediate(endTurn);
    },
    identifyBy: (lookUp) => void (clientOf = lookUp),
    recent: (ip) => (ip === undefined ? recent() : recent().filter((event) => event["ip"] === ip)),
    subscribe(listener) {
      flush();
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

function describe(event: BusinessEvent, at: Millis, client: Client): RecordedEvent {
  const recorded: RecordedEvent & Record<string, unknown> = { at, ...event };
  if ("owner" in event && event.owner !== undefined)
    recorded["ownerText"] = describeOwner(event.owner);
  for (const [field, value] of Object.entries(client))
    if (value !== undefined) recorded[field] ??= value;
  return withoutPlaceholder(recorded);
}

function messageOf(event: BusinessEvent): string {
  switch (event.event) {
    case "lease.bound":
      return `${event.ip} ${event.renewed ? "renewed by" : "given to"} ${ownerInWords(event.owner)}`;
    case "lease.released":
      return `${event.ip} released by ${lesseeInWords(event)} (${event.reason})`;
    case "reservation.added":
      return `${event.ip} reserved for ${event.holder}`;
    case "reservation.removed":
      return `${event.ip} is no longer reserved for ${event.holder}`;
    case "lease.freed":
      return `${event.ip} is free again`;
    case "lease.quarantined":
      return `${event.ip} quarantined (${event.reason})`;
    case "lease.found":
      return `${event.ip} is in use without a record (seen by ${event.evidence})`;
    case "lease.orphaned":
      return `${event.ip} has lost ${lesseeInWords(event)} (${event.finding})`;
    case "store.differed":
      return `the central store had ${event.ip} as ${event.stored}; the ledger has it as ${event.ledger}`;
    case "address.left":
      return `${event.ip} went to node ${event.to}`;
    case "address.arrived":
      return `${event.ip} came from node ${event.from}`;
    case "node.missing":
      return `node ${event.node} sends no heartbeats`;
    case "node.running":
      return `node ${event.node} sends no heartbeats, but its machine runs, so it keeps its addresses; run cocoon-net doctor there`;
    case "node.over":
      return `this node has lost its subnet, and its leases end: ${event.reason}; cocoon-net status shows what to do`;
    case "reclaim.step":
      return `node ${event.node} is being reclaimed: ${event.step}`;
    case "reclaim.failed":
      return `the cloud did not release the addresses of node ${event.node}: ${event.reason}`;
    case "reclaim.suspended":
      return `reclaim is suspended: ${event.reason}; cocoon-net reclaim resume`;
    case "reclaim.resumed":
      return "the nodes that fell silent together are back: reclaim has resumed";
    case "cooling.shortened":
      return `${event.ip} was reused while cooling: no other address was free in pool ${event.pool}`;
    case "cooling.requested":
      return `${event.ip} was reused while cooling: ${ownerInWords(event.owner)} asked for it, last held by ${event.last}`;
    case "pool.exhausted":
      return `no address is free in pool ${event.pool}`;
    case "pool.grown":
      return `the pool has grown by ${event.blocks.join(" ")}`;
    case "pool.shrunk":
      return `${event.blocks.join(" ")} was unused and has left the pool`;
    case "attachment.refused":
      return `a call for container ${event.containerId} came after its release (${event.reason})`;
    case "dhcp.refused":
      return `request of ${event.mac} refused (${event.reason})`;
    case "dhcp.dropped":
      return `DHCP request dropped (${event.reason})`;
    case "dhcp.limited":
      return `${event.mac} gets no address: port ${event.port} has reached its limit of ${event.limit}, including cooling and quarantined addresses`;
    case "dhcp.flooded":
      return `port ${event.port} floods the DHCP server: ${event.dropped} of its requests were dropped`;
    case "port.dropped":
      return `frames from port ${event.port} are dropped: ${event.why}. Next: ${event.next}`;
    case "port.detached":
      return `the VM on port ${event.port} has no network: ${event.why}. Next: ${event.next}`;
    case "dhcp.spoofed":
      return `a ${event.message} in the name of ${event.mac} came through ${event.port}, which is not its port`;
    case "dhcp.rogue":
      return `another DHCP server answers on the bridge: ${event.server}, ${event.mac} on port ${event.port}`;
    default:
      return event satisfies never;
  }
}
