// cocoon-net node drain: asks a node to give nothing new away, and waits until nobody has an address there.

import type { Command } from "commander";
import { BrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { leasedOn, setDrain } from "#cluster/drain-node.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import type { Context } from "#cli/context.ts";
import { warnOfMovedVms } from "./moved-vms.ts";
import { pause } from "#io/wait.ts";

const PERIOD = 2 * SECOND;

export async function drainNode(
  context: Context,
  command: Command,
  node: string,
  { undo = false }: { readonly undo?: boolean },
): Promise<void> {
  const { terminal } = context;
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  await setDrain(central, node, !undo);
  if (undo) return terminal.err(`done: ${node} allocates addresses again\n`);
  const signal = context.interrupted();
  await terminal.progress(`waiting until ${node} is empty`, async () => {
    while (!(await isEmpty(central, node))) {
      await pause(PERIOD, signal);
      signal.throwIfAborted();
    }
  });
  const moved = await warnOfMovedVms(terminal, central, node);
  const where = moved === 0 ? "" : " there";
  terminal.err(`done: ${node} is drained, and none of its addresses is in use${where}\n`);
}

/** It says that it gives nothing away, and the store knows of nobody there. */
async function isEmpty(central: CentralStore, node: string): Promise<boolean> {
  const { nodes } = await readNodes(central);
  const seen = nodes.find((one) => one.node === node && one.record !== undefined);
  if (seen?.record === undefined)
    throw new BrokerError("unknown-lease", `${node} is no longer in the cluster`);
  if (!seen.record.drain)
    throw new BrokerError("stale-call", `another command cancelled the drain of ${node}`);
  return seen.record.closed !== "" && (await leasedOn(central, seen)) === 0;
}
