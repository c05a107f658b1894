// cocoon-net help and cocoon-net version.

import { Command } from "commander";
import { API_VERSION } from "#api/contract.ts";
import { BrokerError } from "#core/errors.ts";
import type { Context } from "#cli/context.ts";
import { fullName } from "#cli/named-command.ts";
import { outputOption, showAnswer } from "#cli/output.ts";

/** Set by build.ts; absent when the sources are run directly. */
declare const BUILD_COMMIT: string | undefined;
const COMMIT = typeof BUILD_COMMIT === "string" ? BUILD_COMMIT : "unknown";

const FULL_HELP_END =
  "\nExamples:\n  cocoon-net adopt --platform local --subnet 10.77.100.0/24 --manage-iptables\n  cocoon-net daemon\n  cocoon-net status\n\nExit codes: 0 done, 1 failed, 2 wrong usage or settings, 3 broker not running,\n4 not found, 5 refused, 6 not permitted, 7 a check found problems,\n8 fewer addresses than requested, 9 no usable pool (docs/reference/cli.md)";

export function helpCommand(): Command {
  const command = new Command("help")
    .description("show the help of a command, or list all commands")
    .argument("[command...]", "the command, with its subcommand if it has one")
    .option("--all", "list every command")
    .addHelpText(
      "after",
      "\nExamples:\n  cocoon-net help --all\n  cocoon-net help why\n  cocoon-net help cluster init",
    );
  return command.action((words: string[], { all }: { readonly all?: true }) => {
    const program = command.parent ?? command;
    if (all === true) program.configureHelp({}).addHelpText("after", FULL_HELP_END);
    words.reduce(subcommand, program).outputHelp();
  });
}

function subcommand(parent: Command, word: string): Command {
  const found = parent.commands.find((one) => one.name() === word || one.aliases().includes(word));
  if (found !== undefined) return found;
  throw new BrokerError("invalid-request", `there is no command ${fullName(parent)} ${word}`, {
    hint: `${fullName(parent)} --help`,
  });
}

export function versionCommand(context: Context): Command {
  const command = new Command("version")
    .description("print the version")
    .addOption(outputOption())
    .addHelpText(
      "after",
      "\nExamples:\n  cocoon-net version\n  cocoon-net version -o json\n\nWith -o json it also prints the commit. cocoon-net status shows the version of the running broker.",
    );
  return command.action(() =>
    showAnswer(
      context,
      command,
      { version: API_VERSION, commit: COMMIT },
      () => `${API_VERSION}\n`,
    ),
  );
}
