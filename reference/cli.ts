// The reference of all commands, from their definitions.

import type { Command } from "commander";
import { processContext } from "#cli/context.ts";
import { fullName } from "#cli/named-command.ts";
import { buildProgram } from "#cli/program.ts";
import { settings } from "#config/schema.ts";
import type { Setting } from "#config/value-kinds.ts";
import { code, table } from "./table.ts";

/** The commands that help lists and that have no subcommands. */
export function leafCommands(parent: Command = buildProgram(processContext())): readonly Command[] {
  const visible = parent.createHelp().visibleCommands(parent);
  const below = parent.commands.filter((command) => visible.includes(command));
  return below.length === 0 ? [parent] : below.flatMap((command) => leafCommands(command));
}

/** What `--help` prints below the flags: examples and notes. */
export function helpNotes(command: Command): string {
  let text = "";
  command.configureOutput({ writeOut: (part) => (text += part), getOutHasColors: () => false });
  command.outputHelp();
  return text.replace(command.helpInformation(), "").trim();
}

function section(command: Command): string {
  const help = command.createHelp();
  const name = fullName(command);
  const shared = Object.values<Setting>(settings)
    .filter(({ usedBy }) => usedBy.some((user) => user === name.split(" ")[1]))
    .map(({ flag }) => `--${flag}`)
    .concat("--config");
  const options = command.options.filter(({ hidden }) => !hidden);
  const rows = [
    ...command.registeredArguments.map((one) => [code(one.name()), help.argumentDescription(one)]),
    ...options
      .filter(({ long = "" }) => !shared.includes(long))
      .map((option) => [code(option.flags), help.optionDescription(option)]),
  ];
  const used = options.flatMap(({ long = "" }) => (shared.includes(long) ? [code(long)] : []));
  return [
    `## ${name}\n`,
    `${code(`${name} ${command.usage()}`)}: ${command.description()}.\n`,
    ...(rows.length === 0 ? [] : [table(["argument or flag", "meaning"], rows)]),
    ...(used.length === 0 ? [] : [`[Settings](config.md): ${used.join(" ")}\n`]),
    `\`\`\`text\n${helpNotes(command)}\n\`\`\`\n`,
  ].join("\n");
}

export function cliReference(): string {
  const commands = leafCommands();
  const index = commands.map((command) => [
    `[${fullName(command)}](#${fullName(command).replaceAll(" ", "-")})`,
    command.description(),
  ]);
  return `# Commands

${table(["command", "what it does"], index)}
## Output

\`--output table\`, the default, shows relative times; \`wide\` adds columns. \`json\` and \`yaml\` use the API's field names and
RFC 3339 times in UTC. Results go to standard output. Notes and [errors](errors.md) go to standard error.
Colours appear only on a terminal, and not with \`NO_COLOR\` or \`TERM=dumb\`.

\`--dry-run\` shows changes as old → new. A command that would take away something in use asks first. Without a terminal it needs
\`--yes\`; otherwise it changes nothing and exits with 5. On a node that has a pool, \`init\` and \`adopt\` keep every value that you
do not set.

\`leases --cluster --output json\` returns \`{leases, next}\` with up to 1,000 addresses. Pass \`next\` to \`--after\` for the next page.

## Exit codes

| code | meaning |
| --- | --- |
| 0 | Success. For \`status\`: the broker serves. For \`doctor\`: warnings at most. |
| 1 | The command failed. |
| 2 | Wrong usage or settings. Nothing was changed. |
| 3 | The broker is not running or not serving. |
| 4 | Not found. |
| 5 | Refused because of a conflict, or not confirmed. |
| 6 | Permission denied. |
| 7 | \`doctor\`, \`fsck\`, \`store check\`, \`pools check\` or \`adopt --verify\` found a problem. |
| 8 | The pool is usable, but has fewer addresses than requested. |
| 9 | The node has no pool, or \`init\` or \`teardown\` was interrupted and must be run again. |

${commands.map(section).join("\n")}`;
}
