// Writes the man page and the shell completions below the given folder, laid out as in /usr/local/share. The build runs this.

import { join } from "node:path";
import type { Command } from "commander";
import { completionScripts } from "#cli/completion/scripts.ts";
import { processContext } from "#cli/context.ts";
import { fullName } from "#cli/named-command.ts";
import { buildProgram } from "#cli/program.ts";
import { put } from "#packaging/tree.ts";
import { helpNotes, leafCommands } from "./cli.ts";

/** Escapes text for roff, groff_char(7). */
const roff = (text: string): string =>
  text
    .replaceAll("\\", "\\e")
    .replaceAll("-", "\\-")
    .replaceAll("'", "\\(aq")
    .replaceAll(/^\./gm, "\\&.")
    .replaceAll(
      /[^\n -~]/g,
      (char) => `\\[u${char.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}]`,
    );

const entry = (term: string, meaning: string): string =>
  `.TP\n\\fB${roff(term)}\\fR\n${roff(meaning)}`;

const notes = (command: Command): string => `.PP\n.nf\n${roff(helpNotes(command))}\n.fi`;

function section(command: Command): string {
  const help = command.createHelp();
  return [
    `.SS ${roff(`${fullName(command)} ${command.usage()}`)}`,
    roff(command.description()),
    ...command.registeredArguments.map((one) => entry(one.name(), help.argumentDescription(one))),
    ...command.options
      .filter(({ hidden }) => !hidden)
      .map((option) => entry(option.flags, help.optionDescription(option))),
    notes(command),
  ].join("\n");
}

const manPage = (program: Command): string => `.TH COCOON-NET 8 "" "cocoon-net ${program.version()}"
.nh
.ad l
.SH NAME
cocoon-net \\- addresses for the containers and virtual machines of a node
.SH SYNOPSIS
.B cocoon\\-net
${roff(program.usage())}
.SH DESCRIPTION
${roff(program.description())}
${notes(program)}
.SH COMMANDS
${leafCommands(program).map(section).join("\n")}
.SH SEE ALSO
The manual in /usr/share/doc/cocoon\\-net, or in share/doc beside the installed program.
`;

const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error("usage: node shared-files.ts FOLDER");
const files = {
  "man/man8/cocoon-net.8": manPage(buildProgram(processContext())),
  "bash-completion/completions/cocoon-net": completionScripts.bash,
  "zsh/site-functions/_cocoon-net": completionScripts.zsh,
  "fish/vendor_completions.d/cocoon-net.fish": completionScripts.fish,
};
for (const [name, text] of Object.entries(files)) put(join(folder, name), text, 0o644);
