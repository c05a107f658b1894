// What may stand where the cursor is on a command line, read off the commander program and the broker's leases.

import type { Command, Option } from "commander";
import { namedCommand } from "#cli/named-command.ts";

export interface Candidate {
  readonly word: string;
  readonly meaning: string;
}
/** `files`: a path is wanted, and the shell knows those itself. */
export type Candidates = readonly Candidate[] | "files";
/** The addresses that somebody has, asked of the broker that the command's own flags name. */
export type HeldAddresses = (
  command: Command,
  typed: readonly string[],
) => Promise<readonly Candidate[]>;

/** Commands whose `<ip>` is an address that somebody has. */
const commandsOfLeases: readonly string[] = ["why", "leases"];

/** What fits the words typed behind the program's name; the last one is unfinished, or empty when none is begun. */
export async function candidatesFor(
  program: Command,
  typed: readonly string[],
  heldAddresses: HeldAddresses,
): Promise<Candidates> {
  const current = typed.at(-1) ?? "";
  const candidates = await everyCandidate(program, typed, heldAddresses);
  return candidates === "files"
    ? candidates
    : candidates.filter(({ word }) => word.startsWith(current));
}

async function everyCandidate(
  program: Command,
  typed: readonly string[],
  heldAddresses: HeldAddresses,
): Promise<Candidates> {
  const current = typed.at(-1) ?? "";
  const help = program.createHelp();
  const command = namedCommand(program, typed.slice(0, -1));
  const commands = help.visibleCommands(command);
  if (commands.length > 0 && !current.startsWith("-"))
    return commands.map((one) => ({ word: one.name(), meaning: one.description() }));

  const options = help.visibleOptions(command);
  const joined = /^(--[^=]+)=/.exec(current);
  const flag = joined?.[1] ?? typed.at(-2) ?? "";
  const option = options.find((one) => one.required && spellings(one).includes(flag));
  const argument = current.startsWith("-") ? undefined : command.registeredArguments[0];
  if (option === undefined && argument === undefined)
    return options.flatMap((one) =>
      spellings(one).map((word) => ({ word, meaning: one.description })),
    );

  const value = option === undefined ? argument?.name() : /<(.+)>/.exec(option.flags)?.[1];
  if (value === "path") return "files";
  const isHeld =
    (value === "ip" || value === "subject") && commandsOfLeases.includes(command.name());
  const values = isHeld
    ? await heldAddresses(command, typed)
    : ((option ?? argument)?.argChoices ?? []).map((word) => ({ word, meaning: "" }));
  return values.map(({ word, meaning }) => ({ word: `${joined?.[0] ?? ""}${word}`, meaning }));
}

const spellings = ({ long, short }: Option): readonly string[] =>
  [long, short].filter((spelling) => spelling !== undefined);
