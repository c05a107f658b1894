// cocoon-net nodes: every node of the cluster.

import { Command } from "commander";
import type { Context } from "#cli/context.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function nodesCommand(context: Context): Command {
  const command = new Command("nodes")
    .description("list the cluster's nodes")
    .addOption(outputOption());
  addSettings(command, "nodes").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net nodes\n  cocoon-net nodes --output wide --store etcd://10.0.0.2:2379\n\nSuspect: the node's session has ended, but it may still serve. Fencing, Taking, Resting: its addresses are\nbeing reclaimed. Replaced: another machine has its name. Expected: its block was imported, and it has not registered yet.",
  );
  return command.action(async () => {
    const { listNodes } = await import("#cli/cluster/list-nodes.ts");
    await listNodes(context, command);
  });
}
