// cocoon-net node: one node of the cluster, seen, emptied, or given up for good.

import { Command, Option } from "commander";
import type { ForgetOptions } from "#cli/cluster/forget-by-name.ts";
import type { Context } from "#cli/context.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function nodeCommand(context: Context): Command {
  const command = new Command("node")
    .description("show, drain or forget a node of the cluster")
    .helpCommand(false)
    .addHelpText(
      "after",
      "\nExamples:\n  cocoon-net node show node-7\n  cocoon-net node forget node-7 --dry-run",
    );
  for (const make of [showCommand, drainCommand, forgetCommand]) command.addCommand(make(context));
  return command;
}

function showCommand(context: Context): Command {
  const command = new Command("show")
    .description("show a node's status, blocks and machine")
    .argument("<node>", "the node's name")
    .addOption(outputOption());
  addSettings(command, "node").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net node show node-7\n  cocoon-net node show node-7 --output json",
  );
  return command.action(async (node: string) => {
    const { showNode } = await import("#cli/cluster/show-node.ts");
    await showNode(context, command, node);
  });
}

function drainCommand(context: Context): Command {
  const command = new Command("drain")
    .description("stop allocation on a node, and wait until none of its addresses is in use")
    .argument("<node>", "the node's name")
    .addOption(new Option("--undo", "let the node allocate again"));
  addSettings(command, "node").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net node drain node-7\n  cocoon-net node drain node-7 --undo\n\nExisting leases stay. If you interrupt the command, the node stays drained.",
  );
  return command.action(async (node: string) => {
    const { drainNode } = await import("#cli/cluster/drain-node.ts");
    await drainNode(context, command, node, command.opts());
  });
}

function forgetCommand(context: Context): Command {
  const command = new Command("forget")
    .description(
      "free the addresses of a node that is permanently off, in the store and in its cloud",
    )
    .argument("<node>", "its name, or NODE@EPOCH for an earlier machine of that name")
    .addOption(new Option("--confirm-powered-off", "confirm that the machine is permanently off"))
    .addOption(
      new Option("--no-cloud", "change nothing in the cloud; detach the addresses yourself"),
    )
    .addOption(new Option("--dry-run", "say what would be freed, change nothing"))
    .addOption(outputOption());
  addSettings(command, "node").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net node forget node-7 --dry-run\n  cocoon-net node forget node-7@2 --confirm-powered-off\n\nThe command refuses a machine that its cloud reports as running.",
  );
  return command.action(async (node: string) => {
    const options: ForgetOptions = command.opts();
    const { forgetByName } = await import("#cli/cluster/forget-by-name.ts");
    await forgetByName(context, command, node, options);
  });
}
