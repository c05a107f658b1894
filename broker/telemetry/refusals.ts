// Clients that asked for an address recently and have not got one since.

import type { Problem } from "#api/problems.ts";
import type { Mac } from "#core/address/address.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Offer } from "#core/ledger/offers.ts";
import { NODE_POOL } from "#core/space/pool.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import type { Client, Telemetry } from "./telemetry.ts";

/** DHCP clients and runtimes retry well within this time. */
const REMEMBERED = 10 * MINUTE;
const MAX_CLIENTS = 256;
/** A DHCP client requests an offered address well within this time. */
const OFFER_PATIENCE = 5 * SECOND;

type Cause = Pick<Problem, "why" | "next">;

/** This cause is gone as soon as the pool has a free address. */
export const POOL_WAS_FULL = "the node's pool was full";
const FIX_CLIENT = "check the VM's DHCP client";
/** Reasons that are missing here have an event or a problem of their own. */
const DROP_CAUSES: Readonly<Record<string, Cause>> = {
  closed: { why: "the node accepts no new pods or VMs", next: "cocoon-net nodes" },
  unbound: { why: "its lease could not be granted", next: "journalctl -u cocoon-net -p warning" },
  relay: {
    why: "its request came through a DHCP relay",
    next: "connect the VM to the bridge, or set dhcp.allowRelay",
  },
  "foreign-subnet": {
    why: "its relay asks for a subnet that this node does not serve",
    next: "correct the relay's link selection",
  },
  "other-server": {
    why: "it chose another DHCP server",
    next: "stop the other server; cocoon-net doctor names it",
  },
  "server-id": { why: "its DISCOVER names a server, which RFC 2131 forbids", next: FIX_CLIENT },
  "not-authoritative": { why: "it asks for an address that it does not hold", next: FIX_CLIENT },
  "reply-too-long": {
    why: "the reply is longer than the client accepts",
    next: "shorten the node's DHCP options",
  },
};

function causeOf(event: BusinessEvent): Cause | undefined {
  if (event.event === "dhcp.dropped") {
    const cause = DROP_CAUSES[event.reason];
    return cause && { ...cause, why: [cause.why, event.detail ?? []].flat().join(": ") };
  }
  if (event.event === "pool.exhausted")
    return {
      why: event.pool === NODE_POOL ? POOL_WAS_FULL : `the pool ${event.pool} was full`,
      next:
        event.pool === NODE_POOL
          ? "enlarge the pool or free an address; the client retries by itself"
          : "widen the ranges in the network's CNI configuration",
    };
  if (event.event === "dhcp.limited")
    return {
      why: `its port may take no more addresses (limit ${event.limit}; cooling and quarantined ones count)`,
      next: "give the VM its own port; `cocoon-net leases -o wide` shows the addresses of each port",
    };
  if (event.event === "dhcp.refused")
    return {
      why: event.reason,
      next: `restart the VM's DHCP client; \`cocoon-net why ${event.mac}\` shows its requests`,
    };
  return undefined;
}

function inWords({ name, mac, port }: Client): string {
  if (mac === undefined) return name === undefined ? "A container" : `Pod ${name}`;
  return `VM ${name === undefined ? mac : `${name} (${mac})`}${port === undefined ? "" : ` on port ${port}`}`;
}

const problemOf = (code: string, client: Client, cause: Cause): Problem => ({
  code,
  severity: "warning",
  what: `${inWords(client)} got no address`,
  ...cause,
  ...client,
});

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
    const cause = {
      why: `it was offered ${ip} and has not requested it`,
      next: `${FIX_CLIENT} and its firewall; cocoon-net doctor checks the host's`,
    };
    found.set(port ?? mac, problemOf("offer-unaccepted", { mac, port }, cause));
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
            ? event.owner.kind === "container" && problem.name === name
            : problem.mac === mac || (isNak && port !== undefined && problem.port === port);
        if (isServed) refused.delete(key);
      }
    const cause = causeOf(event);
    if (cause === undefined) return;
    const isDrop = event.event === "dhcp.dropped";
    // Any guest can put any MAC into a message that is dropped before its port is checked.
    if (isDrop && (event.mac === undefined || hasLease(event.mac))) return;
    const key = port ?? (isDrop ? event.reason : (mac ?? name ?? ""));
    refused.set(key, {
      at,
      isNak: event.event === "dhcp.refused",
      problem: problemOf("client-refused", { name, mac, port }, cause),
    });
  });
  return () => {
    for (const [key, { at }] of refused) if (now() - at > REMEMBERED) refused.delete(key);
    return [...refused.values()].map(({ problem }) => problem).reverse();
  };
}
