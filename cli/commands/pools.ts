// cocoon-net pools, claims and allocations: short lists, and all pools together.

import { Command } from "commander";
import type { Context } from "#cli/context.ts";
import { narrowingOption, selectorOption, watchOption } from "#cli/namespace-options.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function poolsCommand(context: Context): Command {
  return new Command("pools")
    .description("list pools, show them as a tree, or check their consistency")
    .helpCommand(false)
    .addHelpText("after", "\nExamples:\n  cocoon-net pools\n  cocoon-net pools tree")
    .addCommand(listCommand(context), { isDefault: true })
    .addCommand(treeCommand(context))
    .addCommand(checkCommand(context));
}

function listCommand(context: Context): Command {
  const command = new Command("list")
    .description("list pools and their free space (the default)")
    .addOption(selectorOption())
    .addOption(watchOption())
    .addOption(outputOption());
  addSettings(command, "pools").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net pools list\n  cocoon-net pools --selector env=prod --output wide",
  );
  return command.action(async () => {
    const { showObjects } = await import("#cli/pools/show-objects.ts");
    const { pools } = await import("#api/served-kinds.ts");
    await showObjects(context, command, pools);
  });
}

function treeCommand(context: Context): Command {
  const command = new Command("tree")
    .description("show every pool below its parent, with its utilization")
    .addOption(outputOption());
  addSettings(command, "pools").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net pools tree\n  cocoon-net pools tree --project shop --output json",
  );
  return command.action(async () => {
    const { showTree } = await import("#cli/pools/survey-pools.ts");
    await showTree(context, command);
  });
}

function checkCommand(context: Context): Command {
  const command = new Command("check")
    .description("check that pools, claims and allocations are consistent")
    .addOption(outputOption());
  addSettings(command, "pools").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net pools check\n\nExits with 7 if there is a problem, and with 0 if there are only warnings.",
  );
  return command.action(async () => {
    const { checkBooks } = await import("#cli/pools/survey-pools.ts");
    await checkBooks(context, command);
  });
}

export const claimsCommand = (context: Context): Command =>
  shortList(context, "claims", "list the claims of all namespaces, with their addresses");

export const allocationsCommand = (context: Context): Command =>
  shortList(context, "allocations", "list the allocated blocks of all pools");

function shortList(context: Context, name: "claims" | "allocations", meaning: string): Command {
  const command = new Command(name)
    .description(meaning)
    .addOption(narrowingOption())
    .addOption(selectorOption())
    .addOption(watchOption())
    .addOption(outputOption());
  addSettings(command, name).addHelpText(
    "after",
    `\nExamples:\n  cocoon-net ${name}\n  cocoon-net ${name} --namespace shop --watch`,
  );
  return command.action(async () => {
    const { showObjects } = await import("#cli/pools/show-objects.ts");
    const { claims, allocations } = await import("#api/served-kinds.ts");
    await showObjects(context, command, { claims, allocations }[name]);
  });
}
