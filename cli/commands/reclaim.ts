// cocoon-net reclaim: dead nodes whose addresses are on their way back, and the brake that stops all of them.

import { Command, Option } from "commander";
import type { Context } from "#cli/context.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function reclaimCommand(context: Context): Command {
  const command = new Command("reclaim")
    .description("show, pause or resume the reclaim of dead nodes' addresses")
    .helpCommand(false)
    .addHelpText("after", "\nExamples:\n  cocoon-net reclaim list\n  cocoon-net reclaim resume");
  for (const make of [listCommand, pauseCommand, resumeCommand]) command.addCommand(make(context));
  return command;
}

function listCommand(context: Context): Command {
  const command = new Command("list")
    .description("list the nodes that are being reclaimed, and the leading reclaimer")
    .addOption(outputOption());
  addSettings(command, "reclaim").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net reclaim list\n  cocoon-net reclaim list --output json",
  );
  return command.action(async () => {
    const { listReclaim } = await import("#cli/cluster/reclaim-state.ts");
    await listReclaim(context, command);
  });
}

function pauseCommand(context: Context): Command {
  const command = new Command("pause")
    .description("pause reclaim until an operator resumes it")
    .addOption(new Option("--reason <text>", "shown by reclaim list").default("by hand"));
  addSettings(command, "reclaim").addHelpText(
    "after",
    '\nExamples:\n  cocoon-net reclaim pause\n  cocoon-net reclaim pause --reason "the network is being changed"',
  );
  return command.action(async () => {
    const { pauseByHand } = await import("#cli/cluster/reclaim-state.ts");
    const { reason }: { reason: string } = command.opts();
    await pauseByHand(context, command, reason);
  });
}

function resumeCommand(context: Context): Command {
  const command = new Command("resume")
    .description("resume reclaim, also for nodes that fell silent together")
    .addOption(
      new Option("--without <node>", "stop waiting for this node to check a restored store"),
    );
  addSettings(command, "reclaim").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net reclaim resume\n\nThe reclaimer still asks the cloud whether each machine is off.",
  );
  return command.action(async () => {
    const { resumeByHand } = await import("#cli/cluster/reclaim-state.ts");
    const { without }: { without?: string } = command.opts();
    await resumeByHand(context, command, without);
  });
}
