// cocoon-net takeover: this machine takes the place of a node that is dead or was emptied.

import { Command, Option } from "commander";
import type { TakeoverOptions } from "#cli/cluster/take-place.ts";
import type { Context } from "#cli/context.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function takeoverCommand(context: Context): Command {
  const command = new Command("takeover")
    .description("take over the subnet of a dead or drained node, with its VMs' addresses")
    .argument("<node>", "the node's name")
    .addOption(new Option("--dry-run", "print the plan, change nothing"))
    .addOption(new Option("--yes", "do not ask before anything is taken from the node"))
    .addOption(
      new Option("--confirm-powered-off", "confirm that the node's machine is permanently off"),
    )
    .addOption(outputOption());
  addSettings(command, "takeover").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net takeover node-7 --store etcd://10.0.0.5:2379 --dry-run\n  cocoon-net takeover node-7 --store etcd://10.0.0.5:2379 --confirm-powered-off --yes\n\nRun this on the replacement machine, which must have no pool. The command refuses a node that its cloud reports as\nrunning, unless it was drained and its broker stopped. Repeat an interrupted command\nto finish it (docs/node-failure.md).",
  );
  return command.action(async (node: string) => {
    const options: TakeoverOptions = command.opts();
    const { takePlace } = await import("#cli/cluster/take-place.ts");
    await takePlace(context, command, node, options);
  });
}
