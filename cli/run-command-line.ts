// One command line, and what an error looks like.

import { Command, CommanderError, type Option } from "commander";
import { daemonCommand } from "#cli/commands/daemon.ts";
import { versionCommand } from "#cli/commands/help.ts";
import { statusCommand } from "#cli/commands/status.ts";
import { logsToJournal } from "#config/journal-stream.ts";
import { BrokerError } from "#core/errors.ts";
import type { Context } from "./context.ts";
import { errorForUser, errorOnTerminal, errorText, wantsData } from "./error-text.ts";
import { EXIT_OK, EXIT_USAGE, exitCodeOf } from "./exit-codes.ts";
import { everyCommand, fullName } from "./named-command.ts";
import { withoutSwitchValues } from "./switch-values.ts";
import type { Terminal } from "./terminal.ts";
import { twinOf, withTwin } from "./twins.ts";

/** Runs one command line; every outcome becomes an exit code, every error says the next step. */
export async function runCommandLine(argv: readonly string[], context: Context): Promise<void> {
  const asData = wantsData(argv);
  try {
    const program = await programFor(
      argv.slice(2).find((word) => word !== "--"),
      context,
    );
    connect(program, context.terminal, asData);
    await program.parseAsync(withoutSwitchValues(program, argv));
  } catch (thrown) {
    if (thrown instanceof CommanderError) {
      context.exit(thrown.exitCode === 0 ? EXIT_OK : EXIT_USAGE);
      return;
    }
    const error = withTwin(errorForUser(thrown), argv.slice(2));
    const isPlain = asData || context.terminal.screen === undefined;
    const text = isPlain ? errorText(error, asData) : errorOnTerminal(error, context.terminal);
    // `journalctl -p err` must show why a service did not start.
    context.terminal.err(logsToJournal() ? text.replaceAll(/^(?=.)/gm, "<3>") : text);
    context.exit(exitCodeOf[error.code]);
  }
}

/** These commands do not wait for the code of all others. */
const QUICK_COMMANDS = new Map([
  ["daemon", daemonCommand],
  ["status", statusCommand],
  ["version", versionCommand],
]);

async function programFor(name: string | undefined, context: Context): Promise<Command> {
  const quick = QUICK_COMMANDS.get(name ?? "");
  if (quick !== undefined) return new Command("cocoon-net").addCommand(quick(context));
  const { buildProgram } = await import("./program.ts");
  return buildProgram(context);
}

/** It and all its commands write to the terminal, and leave the exit code to {@link runCommandLine}. */
function connect(program: Command, terminal: Terminal, asData: boolean): void {
  for (const command of everyCommand(program)) {
    command.options.forEach(ignoreCaseOfChoices);
    const twin = command.parent === program ? twinOf([command.name()]) : undefined;
    if (twin !== undefined) command.addHelpText("after", `\nSee also: ${twin}.`);
    const next = `${fullName(command)} --help${twin === undefined ? "" : `; ${twin}`}`;
    command
      .exitOverride()
      .showSuggestionAfterError()
      .configureOutput({
        writeOut: (text) => terminal.out(text),
        writeErr: (text) => terminal.err(text),
        outputError: (text, write) =>
          write(
            asData
              ? errorText(
                  new BrokerError("invalid-request", text.replace(/^error: /, "").trim(), {
                    hint: next,
                  }),
                  true,
                )
              : `${text.trimEnd()}\nnext: ${next}\n`,
          ),
      });
  }
}

function ignoreCaseOfChoices(option: Option): void {
  const { argChoices, parseArg } = option;
  if (argChoices === undefined || parseArg === undefined) return;
  option.argParser((text: string, before: unknown) =>
    parseArg(argChoices.find((choice) => choice === text.toLowerCase()) ?? text, before),
  );
}
