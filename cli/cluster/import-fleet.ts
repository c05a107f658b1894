// cocoon-net cluster import: nodes that served before there was a cluster keep their blocks.

import type { Command } from "commander";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { furtherPrefixes, isInService } from "#core/holdings/holdings.ts";
import { readCluster } from "#cluster/cluster-settings.ts";
import {
  type FleetNode,
  type ImportedNode,
  importNodes,
  planImport,
} from "#cluster/import-nodes.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import { formatTable } from "#cli/text-table.ts";

export async function importFleet(
  context: Context,
  command: Command,
  paths: readonly string[],
): Promise<void> {
  const { dryRun = false }: { dryRun?: boolean } = command.opts();
  const fleet: FleetNode[] = [];
  for (const path of paths) fleet.push(await readNodeFile(path));
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  const { config, plan } = await context.terminal.progress("reading the blocks", async () => {
    const stored = await readCluster(central);
    return { config: stored.config, plan: await planImport(central, stored.config, fleet) };
  });
  const { nodes, problems, warnings } = plan;
  const data = { dryRun, nodes: nodes.map(forPrograms), problems, warnings };
  await showAnswer(context, command, data, () =>
    [
      dryRun ? DRY_RUN : "",
      nodeTable(nodes),
      ...problems.map((text) => `${context.terminal.colour("red", "problem")}: ${text}\n`),
      ...warnings.map((text) => `${context.terminal.colour("yellow", "warning")}: ${text}\n`),
    ].join(""),
  );
  if (problems.length > 0)
    throw new BrokerError(
      "address-unavailable",
      `${problems.length} problems: nothing was imported`,
      { hint: "give one node of each overlapping pair another subnet, or leave its file out" },
    );
  if (dryRun) return;
  await context.terminal.progress("writing the blocks", () => importNodes(central, config, nodes));
  context.terminal.err(
    "done: each block is reserved for its node\nnext: start each daemon with --store\n",
  );
}

async function readNodeFile(path: string): Promise<FleetNode> {
  const pool = await readPoolFile(path);
  const subnet = parsePrefix(pool?.subnet ?? "");
  if (pool !== undefined && pool.nodeName !== "" && subnet !== undefined)
    return {
      node: pool.nodeName,
      subnet,
      further: furtherPrefixes(holdingsOf(pool), isInService),
      source: path,
    };
  const why = pool === undefined ? "does not exist" : "names no node";
  throw new BrokerError("invalid-config", `${path} ${why}`, {
    hint: "copy /var/lib/cocoon/net/pool.json of each node; nodeName in it is the node's name",
  });
}

const forPrograms = ({ node, subnet, source, isNew }: ImportedNode) => ({
  node,
  subnet: formatPrefix(subnet),
  source,
  isNew,
});

const nodeTable = (nodes: readonly ImportedNode[]): string =>
  formatTable(
    ["NODE", "SUBNET", "BLOCK", "FILE"],
    nodes.map(({ node, subnet, source, isNew }) => [
      node,
      formatPrefix(subnet),
      isNew ? "new" : "stands already",
      source,
    ]),
  );
