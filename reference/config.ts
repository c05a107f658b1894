// The reference of all settings, from their schema.

import { DEFAULT_CONFIG_FILE, defaultInWords } from "#config/load.ts";
import { type Setting, variableOf } from "#config/value-kinds.ts";
import { settings } from "#config/schema.ts";

/** The reference of every setting, as Markdown. */
export function configReference(): string {
  const all = Object.values<Setting>(settings);
  return `# Settings

The first source that has a setting wins: flag, environment variable, config file, what \`init\` or \`adopt\` recorded in pool.json, the guard settings in guards.json, default. \`cocoon-net config show\` prints the result. The config file is named by
\`--config\` or \`COCOON_NET_CONFIG\`, or else is \`${DEFAULT_CONFIG_FILE}\`, which need not exist. Keys with a dot are nested.
An empty variable counts as unset, except that it disables metrics-addr, control-socket and cocoon-socket. An unknown variable causes a warning. In flags and variables, commas separate the items of a list; flags may also be repeated.
Other flags, such as \`--dry-run\` and \`--output\`, are in [cli.md](cli.md).

| key | flag | variable | default | commands | meaning |
| --- | --- | --- | --- | --- | --- |
${all.map(row).join("")}
Example of a config file:

\`\`\`yaml
bridge: cni0
state-dir: /var/lib/cocoon/net
no-masquerade-cidr:
  - 172.20.0.0/16
dhcp:
  leaseSeconds: 86400
\`\`\`
`;
}

function row(setting: Setting): string {
  const flag = setting.flag === undefined ? "-" : `\`--${setting.flag}\``;
  return `| \`${setting.key}\` | ${flag} | \`${variableOf(setting)}\` | ${defaultInWords(setting)} | ${setting.usedBy.join(", ")} | ${setting.meaning} |\n`;
}
