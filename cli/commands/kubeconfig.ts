// cocoon-net kubeconfig: what kubectl needs to know of the server.

import { Command } from "commander";
import type { Context } from "#cli/context.ts";
import { addSettings } from "#cli/setting-options.ts";

export function kubeconfigCommand(context: Context): Command {
  const command = new Command("kubeconfig").description("print a kubeconfig for the pools server");
  addSettings(command, "kubeconfig").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net kubeconfig >pools.yaml && kubectl --kubeconfig pools.yaml get ippools\n  cocoon-net kubeconfig --project team-a --token-file team-a.token --server https://pools.example.org:7443\n\nThe output contains a token, so keep it secret. Without --token-file it contains the operator's token.",
  );
  return command.action(async () => {
    const { kubeconfigOf } = await import("#cli/pools/kubeconfig.ts");
    context.terminal.out(await kubeconfigOf(await context.config(command)));
  });
}
