// cocoon-net daemon: the broker itself, in the foreground.

import { Command, Option } from "commander";
import type { Context } from "#cli/context.ts";
import { addSettings } from "#cli/setting-options.ts";

export function daemonCommand(context: Context): Command {
  const command = new Command("daemon")
    .description("run the broker in the foreground (systemd runs this)")
    .addOption(
      new Option(
        "--register",
        "on a node without a pool, take a subnet from the cluster first (platform local)",
      ),
    )
    .addOption(
      new Option(
        "--standby",
        "on a machine without a pool, replace the first node that dies, then serve",
      ).conflicts("register"),
    );
  addSettings(command, "daemon").addHelpText(
    "after",
    '\nExamples:\n  cocoon-net daemon\n  cocoon-net daemon --register --store etcd://10.0.0.2:2379\n  cocoon-net daemon --standby --platform gke --store etcd://10.0.0.2:2379\n  cocoon-net daemon --metrics-addr "" --durability relaxed\n  COCOON_NET_LOG_LEVEL=debug cocoon-net daemon --socket /run/a/broker.sock --state-dir /var/lib/a',
  );
  return command.action(async () => {
    // Only this command needs the broker's code; the others start faster without it.
    const { runDaemon } = await import("#broker/main.ts");
    const { register, standby }: { register?: true; standby?: true } = command.opts();
    const config = await context.config(command);
    if (config.rejoin) {
      const { rejoin } = await import("#cli/cluster/rejoin.ts");
      await rejoin(context, config);
    }
    if (config.kubernetes) {
      const { prepareNode } = await import("#cli/kubernetes/prepare-node.ts");
      await prepareNode(context, config).catch((thrown: unknown) => {
        if (!context.interrupted().aborted) throw thrown;
      });
    }
    if (register === true) {
      const { registerNode } = await import("#cli/cluster/register-node.ts");
      await registerNode(context, config);
    }
    if (standby === true) {
      const { standBy } = await import("#cli/cluster/stand-by.ts");
      await standBy(context, config);
    }
    if (
      (register === true || standby === true || config.rejoin || config.kubernetes) &&
      context.interrupted().aborted
    )
      return;
    await runDaemon(() => context.config(command));
  });
}
