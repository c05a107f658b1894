// cocoon-net leases --cluster: the addresses of all nodes, a page at a time, or those of one node.

import type { Command } from "commander";
import {
  type AddressPage,
  type SeenAddress,
  readAddressPage,
  readAddressesOf,
} from "#cluster/read-addresses.ts";
import { type Context, lenientConfig } from "#cli/context.ts";
import { tellNonsense } from "#cli/nonsense-text.ts";
import { showAnswer } from "#cli/output.ts";
import { formatTable } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";

export interface ClusterOptions {
  readonly cluster?: true;
  readonly node?: string;
  readonly after?: string;
  readonly state?: string;
}

export async function listOfCluster(
  context: Context,
  command: Command,
  { node, after, state }: ClusterOptions,
): Promise<void> {
  const central = await context.store(await lenientConfig(context, command));
  await using _store = central.store;
  const page: AddressPage = await context.terminal.progress("reading the addresses", () =>
    node === undefined ? readAddressPage(central, after) : readAddressesOf(central, node),
  );
  const leases = page.addresses.filter((lease) => state === undefined || lease.state === state);
  const { next } = page;
  await showAnswer(context, command, { leases, ...(next === undefined ? {} : { next }) }, (wide) =>
    clusterTable(leases, wide, context.now()),
  );
  tellNonsense(context.terminal, page.nonsense);
  for (const { ip, conflict } of leases)
    if (conflict !== undefined)
      context.terminal.err(`${context.terminal.colour("red", "conflict")}: ${ip}: ${conflict}\n`);
  if (next !== undefined)
    context.terminal.err(`there are more: cocoon-net leases --cluster --after ${next}\n`);
}

function clusterTable(leases: readonly SeenAddress[], wide: boolean, now: number): string {
  const time = (text: string): string => {
    const at = Date.parse(text);
    return Number.isNaN(at) ? "-" : relative(at, now);
  };
  return formatTable(
    ["IP", "NODE", "STATE", "OWNER", "SINCE", "UNTIL", ...(wide ? ["EPOCH", "MAC", "VM"] : [])],
    leases.map((lease) => [
      lease.ip,
      lease.node,
      lease.state,
      lease.holder || "-",
      time(lease.since),
      time(lease.expiry),
      ...(wide ? [String(lease.epoch), lease.mac || "-", lease.vmID || "-"] : []),
    ]),
  );
}
