// cocoon-net move: one address, with whoever has it, goes to another node.

import { Command } from "commander";
import type { Context } from "#cli/context.ts";
import { addSettings } from "#cli/setting-options.ts";

export function moveCommand(context: Context): Command {
  const command = new Command("move")
    .description("move one address to another node, with its VM's lease (local, gke)")
    .argument(
      "<address>",
      "an IP address, a VM's name, ID or MAC, or NAMESPACE/POD of a sticky pod",
    )
    .requiredOption("--to <node>", "the target node");
  addSettings(command, "move").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net move 172.20.100.7 --to node-7\n  cocoon-net move 52:54:00:12:34:56 --to node-7\n\nRepeat an interrupted command to finish the move. To undo it, name the old node in --to.",
  );
  return command.action(async (address: string, options: { readonly to: string }) => {
    const { moveByName } = await import("#cli/cluster/move-address.ts");
    await moveByName(context, command, address, options);
  });
}
