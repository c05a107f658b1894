// cocoon-net apply: makes pools, claims and whatever else manifests describe.

import { Command, Option } from "commander";
import type { Context } from "#cli/context.ts";
import { manifestsOption, namespaceOption } from "#cli/namespace-options.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function applyCommand(context: Context): Command {
  const command = new Command("apply")
    .description("create or update pools and claims from manifests")
    .addOption(manifestsOption("the manifests, in YAML or JSON").makeOptionMandatory())
    .addOption(namespaceOption())
    .addOption(new Option("--dry-run", "validate on the server without changing anything"))
    .addOption(outputOption());
  addSettings(command, "apply").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net apply -f pools.yaml\n  cocoon-net apply -f pools/ -f claims.json --dry-run\n  generate | cocoon-net apply -f -\n\nIt reads the same manifests as kubectl, and applies pools before the objects that use them (docs/pools.md).",
  );
  return command.action(async () => {
    const { applyManifests } = await import("#cli/pools/apply-manifests.ts");
    await applyManifests(context, command);
  });
}
