// Clients that asked for an address recently and have not got one since.

import type { Problem } from "#api/problems.ts";
import type { Mac } from "#core/address/address.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Offer } from "#core/ledger/offers.ts";
import { NODE_POOL } from "#core/space/pool.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Report } from "#core/problems/row.ts";
import type { Client, Telemetry } from "./telemetry.ts";

/** DHCP clients and runtimes retry well within this time. */
const REMEMBERED = 10 * MINUTE;
const MAX_CLIENTS = 256;
/** A DHCP client requests an offered address well within this time. */
const OFFER_PATIENCE = 5 * SECOND;

/** Other reasons have an event or a problem of their own. */
const DROP_REASONS = [
  "closed",
  "unbound",
  "relay",
  "foreign-subnet",
  "other-server",
  "server-id",
  "not-authoritative",
  "reply-too-long",
] as const;

function reportOf(event: BusinessEvent, asker: Client): Report | undefined {
  switch (event.event) {
    case "dhcp.dropped": {
      const reason = DROP_REASONS.find((one) => one === event.reason);
      const detail = event.detail === undefined ? "" : `: ${event.detail}`;
      return reason && problemOf(`client-refused/${reason}`, { client: inWords(asker), detail });
    }
    case "pool.exhausted": {
      const key = event.pool === NODE_POOL ? "client-refused/node-pool" : "client-refused/pool";
      return problemOf(key, { client: inWords(asker), pool: event.pool });
    }
    case "dhcp.limited":
      return problemOf("client-refused/limit", { client: inWords(asker), limit: event.limit });
    case "dhcp.refused":
      return problemOf("client-refused/nak", {
        ...event,
        client: inWords(asker),
        why: event.reason,
      });
    default:
      return undefined;
  }
}

function inWords({ name, mac, port }: Client): string {
  if (mac === undefined && port !== undefined && name !== undefined)
    return `VM ${name} on port ${port}`;
  if (mac === undefined) return name === undefined ? "A container" : `Pod ${name}`;
  return `VM ${name === undefined ? mac : `${name} (${mac})`}${port === undefined ? "" : ` on port ${port}`}`;
}

/** VMs that were offered an address and do not request it, one for each port. */
export function unacceptedOffers(
  offers: Iterable<Offer>,
  portOf: (mac: Mac) => string | undefined,
  now: Millis,
): readonly Problem[] {
  const found = new Map<string, Problem>();
  for (const { ip, mac, since, until } of offers) {
    if (now - since < OFFER_PATIENCE || until <= now) continue;
    const port = portOf(mac);
    const report = problemOf("offer-unaccepted", { client: inWords({ mac, port }), ip });
    found.set(port ?? mac, { code: "offer-unaccepted", ...report, mac, port });
    if (found.size === MAX_CLIENTS) break;
  }
  return [...found.values()];
}

/** A port has one entry, however many MACs its guest invents. */
export function watchRefusals(
  telemetry: Pick<Telemetry, "subscribe">,
  now: () => Millis,
  hasLease: (mac: Mac) => boolean,
): () => readonly Problem[] {
  const refused = new BoundedMap<
    string,
    { readonly at: Millis; readonly problem: Problem; readonly isNak: boolean }
  >(MAX_CLIENTS);
  telemetry.subscribe(({ at, name, mac, port }, event) => {
    if (event.event === "lease.bound")
      for (const [key, { problem, isNak }] of refused) {
        // A clone gets a NAK under the MAC of its snapshot, and its address under a new one.
        const isServed =
          problem.mac === undefined
            ? event.owner.kind === (problem.port === undefined ? "container" : "guest") &&
              problem.name === name
            : problem.mac === mac || (isNak && port !== undefined && problem.port === port);
        if (isServed) refused.delete(key);
      }
    const report = reportOf(event, { name, mac, port });
    if (report === undefined) return;
    const isDrop = event.event === "dhcp.dropped";
    // Any guest can put any MAC into a message that is dropped before its port is checked.
    if (isDrop && (event.mac === undefined || hasLease(event.mac))) return;
    const key = port ?? (isDrop ? event.reason : (mac ?? name ?? ""));
    refused.set(key, {
      at,
      isNak: event.event === "dhcp.refused",
      problem: { code: "client-refused", ...report, name, mac, port },
    });
  });
  return () => {
    for (const [key, { at }] of refused) if (now() - at > REMEMBERED) refused.delete(key);
    return [...refused.values()].map(({ problem }) => problem).reverse();
  };
}
