// cocoon-net delete: removes objects of a server of pools and claims.

import { Command, Option } from "commander";
import type { Context } from "#cli/context.ts";
import { kindArgument, manifestsOption, namespaceOption } from "#cli/namespace-options.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function deleteCommand(context: Context): Command {
  const command = new Command("delete")
    .description("delete pools and claims by name or from manifests")
    .addArgument(kindArgument("[kind]"))
    .argument("[name...]", "the objects' names")
    .addOption(manifestsOption("delete the objects in these manifests"))
    .addOption(namespaceOption())
    .addOption(new Option("--dry-run", "validate on the server without changing anything"))
    .addOption(outputOption());
  addSettings(command, "delete").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net delete ippool region-1 region-2\n  cocoon-net delete -f pools.yaml --dry-run\n\nClaims are deleted before their pools, and child pools before their parents. A pool with allocations cannot be deleted.",
  );
  return command.action(async (kind: string | undefined, names: readonly string[]) => {
    const { deleteObjects } = await import("#cli/pools/delete-objects.ts");
    await deleteObjects(context, command, kind, names);
  });
}
