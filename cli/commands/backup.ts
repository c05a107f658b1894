// cocoon-net backup: a copy of the ledger in one file, made whether the broker serves or not.

import { Command } from "commander";
import type { Context } from "#cli/context.ts";
import { copyDestination, giveCopy } from "#cli/copy-destination.ts";
import { addSettings } from "#cli/setting-options.ts";
import { rfc3339 } from "#cli/time-text.ts";

export function backupCommand(context: Context): Command {
  const command = new Command("backup")
    .description(
      "copy the node's pool, guards and ledger into one file, even while the broker serves",
    )
    .addArgument(copyDestination());
  addSettings(command, "backup").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net backup /var/backups/cocoon-net.ledger\n  cocoon-net backup - | ssh backups 'cat >node-1.ledger'\n\nPrints nothing on success. A damaged ledger is not copied, and an existing backup is kept.\ncocoon-net restore reads the file. It holds neither the config file nor the history.",
  );
  return command.action(async (path: string) => {
    const config = await context.config(command);
    const { copyLedger } = await import("#broker/offline/ledger-copies.ts");
    const { writeCopyFile } = await import("#state/copy-file.ts");
    const copy = await copyLedger(config, rfc3339(context.now()));
    await giveCopy(context, path, copy, writeCopyFile);
  });
}
