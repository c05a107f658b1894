// cocoon-net events --cluster: what happens to nodes, their subnets and addresses, one line each.

import type { Command } from "commander";
import type { ClusterEvent } from "#cluster/cluster-events.ts";
import { watchCluster } from "#cluster/watch-cluster.ts";
import { type Context, lenientConfig } from "#cli/context.ts";
import { isForPrograms } from "#cli/output.ts";
import { oneLine } from "#cli/text-table.ts";
import { rfc3339 } from "#cli/time-text.ts";

export async function followCluster(
  context: Context,
  command: Command,
  signal: AbortSignal,
): Promise<void> {
  const { terminal, now } = context;
  const central = await context.store(await lenientConfig(context, command));
  await using _store = central.store;
  const events = await terminal.progress("reading the nodes", () => watchCluster(central, signal));
  terminal.err("cluster events from now on:\n");
  const forPrograms = isForPrograms(command);
  for await (const event of events) {
    const at = rfc3339(now());
    terminal.out(
      forPrograms
        ? `${JSON.stringify({ at, ...event })}\n`
        : `${at} ${oneLine(describeClusterEvent(event))}\n`,
    );
  }
}

function describeClusterEvent(event: ClusterEvent): string {
  switch (event.event) {
    case "node.registered":
      return `node ${event.node} registered (epoch ${event.epoch})`;
    case "node.forgotten":
      return `node ${event.node} was forgotten`;
    case "node.heard":
      return `node ${event.node} is alive`;
    case "node.silent":
      return `node ${event.node} is silent`;
    case "node.given-up":
      return `node ${event.node} was given up: ${event.step}`;
    case "node.settled":
      return `node ${event.node} is no longer being reclaimed`;
    case "reclaim.suspended":
      return event.reason === "" ? "reclaim resumed" : `reclaim paused: ${event.reason}`;
    case "subnet.taken":
      return `subnet ${event.subnet} taken by ${event.node} (epoch ${event.epoch})`;
    case "subnet.freed":
      return `subnet ${event.subnet} is free again${of(event.node)}`;
    case "address.changed": {
      const { ip, state, holder, node, conflict } = event;
      const trouble = conflict === undefined ? "" : `; conflict: ${conflict}`;
      return `${ip} ${state}${holder && ` by ${holder}`} on ${node}${trouble}`;
    }
    case "address.freed":
      return `${event.ip} is free again${event.node === undefined ? "" : ` on ${event.node}`}`;
    case "address.moving":
      return `${event.ip} goes from ${event.from} to ${event.to}: ${event.step}`;
    case "address.settled":
      return `${event.ip} is no longer moving`;
    case "addresses.missed":
      return "some address changes were missed; cocoon-net leases --cluster shows the current state";
    case "entry.nonsense":
      return `${event.key} is invalid: ${event.fault}`;
    default:
      return event satisfies never;
  }
}

const of = (node: string | undefined): string => (node === undefined ? "" : `, which ${node} had`);
