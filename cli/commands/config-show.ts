// cocoon-net config show: the settings in force, and their sources.

import { Command } from "commander";
import { type Context, lenientConfig } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";
import { formatTable } from "#cli/text-table.ts";
import {
  type SettingInForce,
  LIVE_SETTINGS,
  allSettings,
  idleSettings,
  settingsInForce,
} from "#config/in-force.ts";
import type { NodeConfig } from "#config/pool-overrides.ts";
import { resolveSettings } from "#conflist/resolve-settings.ts";
import { inWords, toBrokerError } from "#core/errors.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";

interface Row extends SettingInForce {
  /** Why another value is not in force, and what applies it. */
  readonly note?: string;
}

export function configShowCommand(context: Context): Command {
  const command = new Command("show")
    .description("print the settings in force and their sources")
    .addOption(outputOption());
  addSettings(command, "config").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net config show\n  cocoon-net config show -o wide\n\nThe broker's settings come from the running broker. -o wide adds those that have their default.",
  );
  return command.action(async () => {
    const config = await lenientConfig(context, command);
    const running = await context
      .client(config)
      .settings()
      .catch((thrown: unknown) => {
        const { code, message } = toBrokerError(thrown);
        if (code === "permission-denied") throw thrown;
        const why = code === "invalid-request" ? "the broker is of an earlier release" : message;
        context.terminal.err(`warning: ${why}; these are the settings of the next start\n`);
        return [];
      });
    const pool = await readPoolFile(config.poolFile);
    const settings = rowsOf(await resolveOrWarn(context, config), pool, running);
    await showAnswer(context, command, { file: config.configFile, settings }, (wide) =>
      formatTable(
        ["SETTING", "VALUE", "SOURCE", "NOTE"],
        settings
          .filter(({ source, note }) => wide || source !== "default" || note !== undefined)
          .map(({ key, value, source, note = "" }) => [key, value, source, note]),
      ),
    );
  });
}

/** The other settings are still of use where guards.json cannot be read. */
const resolveOrWarn = ({ terminal }: Context, config: NodeConfig): Promise<NodeConfig> =>
  resolveSettings(config).catch((thrown: unknown) => {
    terminal.err(`warning: ${inWords(thrown)}\n`);
    return config;
  });

function rowsOf(
  config: NodeConfig,
  pool: PoolFile | undefined,
  running: readonly SettingInForce[],
): Row[] {
  const idle = idleSettings(config, pool);
  const local = settingsInForce(config, pool);
  return allSettings.flatMap(([name, { key, usedBy }], index): Row[] => {
    const next = local[index];
    if (next === undefined) return [];
    const isOfBroker = usedBy.includes("daemon") || next.source === "pool.json";
    const now = (isOfBroker ? running.find((one) => one.key === key) : undefined) ?? next;
    const unused = idle.find((one) => one.key === key);
    if (unused !== undefined) return [{ ...now, note: `no effect: ${unused.why}; ${unused.next}` }];
    if (now.value === next.value || (now.source === "default" && next.source === "default"))
      return [now];
    // This shell's flags and variables are not the broker's, and the broker's own win over the files.
    if (next.source === "flag" || next.source === "variable") return [now];
    if (now.source === "flag" || now.source === "variable")
      return [
        next.source === "file" ? { ...now, note: `overrides ${next.value} in the file` } : now,
      ];
    const verb = LIVE_SETTINGS.includes(name) ? "reload" : "restart";
    return [{ ...now, note: `becomes ${next.value} after systemctl ${verb} cocoon-net` }];
  });
}
