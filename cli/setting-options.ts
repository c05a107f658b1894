// Command-line options made from the settings' one schema.

import { type Command, Option } from "commander";
import { DEFAULT_CONFIG_FILE, defaultInWords } from "#config/load.ts";
import type { Setting, CommandWithSettings } from "#config/value-kinds.ts";
import { settings } from "#config/schema.ts";

/** Adds `--config` and every setting that the command uses, named as in the settings' table. */
export function addSettings(command: Command, name: CommandWithSettings): Command {
  command.addOption(new Option("--config <path>", `config file (default: ${DEFAULT_CONFIG_FILE})`));
  for (const setting of Object.values<Setting>(settings)) {
    if (setting.flag !== undefined && setting.usedBy.includes(name))
      command.addOption(grouped(optionOf(setting, setting.flag), name));
  }
  return command;
}

/** Headings for the many flags of daemon. A flag that matches none stands under "Options". */
const DAEMON_GROUPS: readonly (readonly [heading: string, flags: RegExp])[] = [
  ["Files and sockets:", /(-dir|lease-file|socket|durability)$/],
  [
    "Network and firewall:",
    /^(bridge|dns|drop-cidr|drop-internal-access|.*iptables|.*masquerade.*|.*mtu)$/,
  ],
  ["VM security:", /^(guest-|vm-policy|.*-node-(access|port)$)/],
  ["Log, metrics and history:", /^(log|metrics|history)-/],
  ["Web page:", /^web-/],
  ["Cluster:", /^(store|warm-addresses|reclaimer|rejoin|follow|platform|node-name)$/],
];

function grouped(option: Option, command: CommandWithSettings): Option {
  const [heading] = DAEMON_GROUPS.find(([, flags]) => flags.test(option.name())) ?? [];
  return command === "daemon" && heading !== undefined ? option.helpGroup(heading) : option;
}

function optionOf(setting: Setting, flag: string): Option {
  const value = setting.kind === "switch" ? " [bool]" : ` <${setting.placeholder ?? "value"}>`;
  const preset = setting.kind === "switch" ? "" : ` (default: ${defaultInWords(setting)})`;
  const option = new Option(
    `--${flag}${value}`,
    `${lowerFirst(setting.meaning.replace(/\.$/, ""))}${preset}`,
  );
  // commander takes --no-… for the opposite of a switch; --no-masquerade-cidr is a name like any other.
  option.negate = false;
  const choices = choicesOf(setting);
  // Help and completion tell them; the settings' own check refuses others, whatever their source.
  if (choices.length > 0) option.argChoices = choices;
  if (setting.kind === "list")
    option.argParser((text: string, before: string[] | undefined) => [...(before ?? []), text]);
  return option;
}

/** All values of a setting that takes only certain words; none for any other setting. */
function choicesOf({ kind, schema }: Setting): string[] {
  if (kind !== "text") return [];
  return [...(schema._zod.values ?? [])].flatMap((value) =>
    typeof value === "string" ? [value] : [],
  );
}

/** Names such as DHCP stay as they are. */
const lowerFirst = (text: string): string =>
  /^[A-Z](?![A-Z])/.test(text) ? text.charAt(0).toLowerCase() + text.slice(1) : text;
