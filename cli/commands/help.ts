// cocoon-net help and cocoon-net version.

import { Command } from "commander";
import { API_VERSION } from "#api/contract.ts";
import { BrokerError } from "#core/errors.ts";
import type { Context } from "#cli/context.ts";
import { fullName } from "#cli/named-command.ts";
import { outputOption, showAnswer } from "#cli/output.ts";

export function helpCommand(): Command {
  const command = new Command("help")
    .description("show the help of a command")
    .argument("[command...]", "the command, with its subcommand if it has one")
    .addHelpText("after", "\nExamples:\n  cocoon-net help why\n  cocoon-net help cluster init");
  return command.action((words: string[]) =>
    words.reduce(subcommand, command.parent ?? command).outputHelp(),
  );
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
      "\nExamples:\n  cocoon-net version\n\ncocoon-net status shows the version of the running broker.",
    );
  return command.action(() =>
    showAnswer(context, command, { version: API_VERSION }, () => `${API_VERSION}\n`),
  );
}
