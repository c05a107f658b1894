// cocoon-net serve: pools, claims and allocations as an API.

import { Command } from "commander";
import { BrokerError } from "#core/errors.ts";
import type { Context } from "#cli/context.ts";
import { addSettings } from "#cli/setting-options.ts";

export function serveCommand(context: Context): Command {
  const command = new Command("serve").description(
    "serve pools and claims to kubectl and cocoon-net, in the foreground (systemd runs this)",
  );
  addSettings(command, "serve").addHelpText(
    "after",
    '\nExamples:\n  cocoon-net serve\n  cocoon-net serve --listen :7443 --tls-names pools.example.org --store etcd://10.0.0.2:2379\n  cocoon-net serve --listen "" --serve-socket /run/a/serve.sock --state-dir /var/lib/a',
  );
  return command.action(async () => {
    const { runServer } = await import("#serve/main.ts");
    const failure = await runServer(await context.config(command));
    if (failure !== undefined) throw new BrokerError(failure.code, failure.message, failure);
  });
}
