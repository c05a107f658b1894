// cocoon-net config check: validates a config file without applying it.

import { Command } from "commander";
import { DEFAULT_CONFIG_FILE, configFileOf, loadConfig } from "#config/load.ts";
import { webListenerOf } from "#config/web-settings.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { BrokerError, inWords, toBrokerError } from "#core/errors.ts";
import type { Context } from "#cli/context.ts";
import { idleSettings } from "#config/in-force.ts";
import { overrideReports } from "#config/pool-overrides.ts";
import { resolveSettings } from "#conflist/resolve-settings.ts";
import { configShowCommand } from "./config-show.ts";
import { outputOption, showAnswer } from "#cli/output.ts";

export function configCommand(context: Context): Command {
  const check = new Command("check")
    .description("validate a config file without applying it")
    .argument("[path]", `the file (default: ${DEFAULT_CONFIG_FILE})`)
    .option("--config <path>", "the same as the argument")
    .addOption(outputOption())
    .addHelpText(
      "after",
      "\nExamples:\n  cocoon-net config check\n  cocoon-net config check new.yaml\n\nExits with 2 if the file has an unknown key or an invalid value. Without a path it checks pool.json and guards.json too.",
    );
  check.action(async (path: string | undefined, flags: { readonly config?: string }) => {
    const named = configFileOf({ config: path ?? flags.config });
    const file = named ?? DEFAULT_CONFIG_FILE;
    const errors: BrokerError[] = [];
    // A variable would hide an invalid value in the file.
    const config = await loadConfig({
      flags: { config: named },
      environment: {},
      onProblem: (error) => errors.push(error),
    }).catch((thrown: unknown) => void errors.push(toBrokerError(thrown)));
    if (config === undefined || errors.length > 0)
      throw new BrokerError("invalid-config", `${file} is not valid`, {
        details: errors.map(inWords).join("\n  "),
        hint: "correct the file; docs/reference/config.md lists every key",
        cause: errors[0],
      });
    const merged = await loadConfig({ flags: { config: named } });
    webListenerOf(merged);
    // A reload reads pool.json too. A file that is named may be meant for another node.
    const isOwn = (path ?? flags.config) === undefined;
    const pool = isOwn ? await readPoolFile(merged.poolFile) : undefined;
    const idle = idleSettings(merged, pool);
    for (const { key, why, next } of idle)
      context.terminal.err(`warning: ${key} has no effect: ${why}\nnext: ${next}\n`);
    const differences =
      pool === undefined ? [] : overrideReports(pool, await resolveSettings(merged));
    for (const { what, why, next } of differences)
      context.terminal.err(`warning: ${what}: ${why}\nnext: ${next}\n`);
    const settings = Object.values(config.sources).filter((source) => source === "file").length;
    await showAnswer(context, check, { file, valid: true, settings, idle, differences }, () =>
      settings === 0 ? `${file} is absent or empty: the defaults apply\n` : `${file} is valid\n`,
    );
  });
  return new Command("config")
    .description("check the config file, or show the settings in force")
    .helpCommand(false)
    .addCommand(check)
    .addCommand(configShowCommand(context));
}
