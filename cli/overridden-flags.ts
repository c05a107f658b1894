// Flags of init and adopt that the broker will not use, because its own settings win over pool.json.

import { valueInWords } from "#config/in-force.ts";
import { type Config, DEFAULT_CONFIG_FILE, loadConfig } from "#config/load.ts";
import { settings } from "#config/schema.ts";
import { OVERRIDES } from "#config/pool-overrides.ts";

/** One warning line for each such flag. */
export async function overriddenFlags(config: Config): Promise<string> {
  const { configFile } = config;
  const flags = configFile === DEFAULT_CONFIG_FILE ? {} : { config: configFile };
  // An invalid value under a flag is reported by the broker and by config check.
  const broker = await loadConfig({ flags, environment: {} }).catch(() => undefined);
  return OVERRIDES.map(([name]) => name)
    .filter((name) => broker?.sources[name] === "file")
    .filter((name) => valueInWords(broker?.[name]) !== valueInWords(config[name]))
    .map(
      (name) =>
        `warning: the broker uses ${settings[name].key}: ${valueInWords(broker?.[name])} from ${configFile} instead; change it there\n`,
    )
    .join("");
}
