// cocoon-net get and describe: what a server of pools and claims has.

import { Command, Option } from "commander";
import type { Context } from "#cli/context.ts";
import {
  kindArgument,
  namespaceOption,
  selectorOption,
  watchOption,
} from "#cli/namespace-options.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function getCommand(context: Context): Command {
  const command = new Command("get")
    .description("show objects of one kind, or one of them")
    .addArgument(kindArgument("<kind>"))
    .argument("[name]", "the object's name")
    .addOption(namespaceOption())
    .addOption(new Option("-A, --all-namespaces", "list objects in all namespaces"))
    .addOption(selectorOption())
    .addOption(watchOption())
    .addOption(outputOption());
  addSettings(command, "get").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net get ippools -l env=prod\n  cocoon-net get ipclaims --all-namespaces --watch\n  cocoon-net get ippool main -o yaml",
  );
  return command.action(async (kind: string, name: string | undefined) => {
    const { showObjects } = await import("#cli/pools/show-objects.ts");
    await showObjects(context, command, kind, name);
  });
}

export function describeCommand(context: Context): Command {
  const command = new Command("describe")
    .description("show one object in detail; for a pool, also its allocations")
    .addArgument(kindArgument("<kind>"))
    .argument("<name>", "the object's name")
    .addOption(namespaceOption());
  addSettings(command, "describe").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net describe ippool main\n  cocoon-net describe ipclaim web --namespace shop",
  );
  return command.action(async (kind: string, name: string) => {
    const { describeObject } = await import("#cli/pools/describe-object.ts");
    await describeObject(context, command, kind, name);
  });
}
