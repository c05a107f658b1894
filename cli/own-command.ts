// Another command of this program as a process of its own, with the settings that this one was given: what it loads and may do stays there.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { type Config, DEFAULT_CONFIG_FILE } from "#config/load.ts";
import { type SettingName, settings } from "#config/schema.ts";
import type { CommandWithSettings, Setting } from "#config/value-kinds.ts";

/** Resolves with its exit code; it writes where this process does. An interrupted one is asked to end. */
export async function runOwnCommand(
  config: Config,
  command: CommandWithSettings,
  words: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  const [program, main = ""] = [process.execPath, process.argv[1]];
  const argv = [...process.execArgv, main, command, ...words, ...flagsOf(config, command)];
  const child = spawn(program, argv, { stdio: ["ignore", "inherit", "inherit"] });
  const stop = () => void child.kill("SIGTERM");
  signal.addEventListener("abort", stop, { once: true });
  try {
    const [code] = await once(child, "exit");
    return typeof code === "number" ? code : 1;
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

/** Variables and the usual config file are read by the command itself. */
function flagsOf(config: Config, command: CommandWithSettings): readonly string[] {
  const own = config.configFile === DEFAULT_CONFIG_FILE ? [] : ["--config", config.configFile];
  const given = Object.entries<Setting>(settings).flatMap(([key, { flag, usedBy }]) => {
    const name = key as SettingName;
    if (name === "policies") return [];
    const isGiven = config.sources[name] === "flag" && usedBy.includes(command);
    return isGiven && flag !== undefined ? [`--${flag}=${String(config[name])}`] : [];
  });
  return [...own, ...given];
}
