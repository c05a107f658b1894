// Clients that were refused recently and have not got an address since.

import type { Problem } from "#api/problems.ts";
import type { BusinessEvent } from "#core/events.ts";
import { NODE_POOL } from "#core/space/pool.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import type { Client, Telemetry } from "./telemetry.ts";

/** DHCP clients and runtimes retry well within this time. */
const REMEMBERED = 10 * MINUTE;
const MAX_CLIENTS = 256;

function causeOf(event: BusinessEvent): Pick<Problem, "why" | "next"> | undefined {
  if (event.event === "pool.exhausted")
    return {
      why: `pool ${event.pool} had no address for it`,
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

/** A port has one entry, however many MACs its guest invents. */
export function watchRefusals(
  telemetry: Pick<Telemetry, "subscribe">,
  now: () => Millis,
): () => readonly Problem[] {
  const refused = new Map<string, { readonly at: Millis; readonly problem: Problem }>();
  telemetry.subscribe(({ at, name, mac, port }, event) => {
    if (event.event === "lease.bound")
      for (const [key, { problem }] of refused) {
        const isServed =
          problem.mac === undefined
            ? event.owner.kind === "container" && problem.name === name
            : problem.mac === mac;
        if (isServed) refused.delete(key);
      }
    const cause = causeOf(event);
    if (cause === undefined) return;
    const key = port ?? mac ?? name ?? "";
    const client = { name, mac, port };
    refused.delete(key);
    refused.set(key, {
      at,
      problem: {
        code: "client-refused",
        severity: "warning",
        what: `${inWords(client)} got no address`,
        ...cause,
        ...client,
      },
    });
    if (refused.size > MAX_CLIENTS) refused.delete(refused.keys().next().value ?? "");
  });
  return () => {
    for (const [key, { at }] of refused) if (now() - at > REMEMBERED) refused.delete(key);
    return [...refused.values()].map(({ problem }) => problem).reverse();
  };
}
