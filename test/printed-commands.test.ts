// Our own command line parses every command of ours that a remedy, a message, the help or the manual prints.

import { globSync, readFileSync } from "node:fs";
import type { Command } from "commander";
import { expect, test } from "vitest";
import type { Context } from "#cli/context.ts";
import { everyCommand } from "#cli/named-command.ts";
import { buildProgram } from "#cli/program.ts";
import { withoutSwitchValues } from "#cli/switch-values.ts";
import type { Rows } from "#core/problems/row.ts";
import { PROBLEMS } from "#core/problems/table.ts";
import { helpNotes, leafCommands } from "#reference/cli.ts";

const ROOT = `${import.meta.dirname}/..`;
const PRODUCT =
  "{api,broker,cli,cluster,config,conflist,core,plugin,provision,reference,serve,state,web}";
/** Stands for a value that is only known when the message is printed. */
const VALUE = "\0";
/** A command follows these words and marks. Elsewhere, "cocoon-net" may begin a sentence about the product. */
const BEFORE_COMMAND = /(?:`|: |&& |\b(?:[Rr]un|with|[Uu]se|[Ss]ee|try|then) |^ *|\\n +)$/;
/** Verbs of sentences about the product that stand where a command could. */
const VERB =
  /^(?:[a-z]+[^s]s|is|has|was|did|can|cannot|will|must|may|and|or|for|on|in|from|to|without|with|only|never|also|itself|already|then)$/;

/** Without actions, so that nothing runs. */
function parser(): Command {
  const program = buildProgram({} as Context);
  for (const command of everyCommand(program)) {
    command.exitOverride().configureOutput({ writeOut() {}, writeErr() {} });
    if (command.commands.length === 0) command.action(() => undefined);
    for (const option of command.options) {
      const { parseArg } = option;
      if (parseArg !== undefined)
        option.parseArg = (text, before) =>
          text.includes(VALUE) ? before : parseArg(text, before);
    }
  }
  return program;
}

function faultOf(parse: () => unknown): string | undefined {
  try {
    parse();
    return undefined;
  } catch (thrown) {
    return (thrown as { exitCode?: number }).exitCode === 0 ? undefined : String(thrown);
  }
}

/** A whole command line. */
function parsed(line: string): string | undefined {
  const words = line.match(/'[^']*'|"[^"]*"|\S+/g) ?? [];
  const program = parser();
  const argv = ["node", ...words.map((word) => word.replaceAll(/^['"]|['"]$/g, ""))];
  return faultOf(() => program.parse(withoutSwitchValues(program, argv)));
}

/** A command inside a sentence: its name and its flags must exist, and further words are ignored. */
function mentioned(program: Command, text: string, mustBeCommand: boolean): string | undefined {
  const words = text.split(" ").filter((word) => word !== "");
  let command = program;
  while (command.commands.length > 0 && /^[a-z][a-z-]*$/.test(words[0] ?? "")) {
    const word = words.shift() ?? "";
    const next = command.commands.find((one) => [one.name(), ...one.aliases()].includes(word));
    if (next !== undefined) command = next;
    else if (command.registeredArguments.length > 0) break;
    else return mustBeCommand && !VERB.test(word) ? `no command ${word}` : undefined;
  }
  if (command === program) return undefined;
  const end = words.findIndex((word) => /^(?:or|and|then|with|without|in|on|to|if)$/.test(word));
  const flags = words.slice(0, end < 0 ? undefined : end).filter((word) => /^--?[a-z]/.test(word));
  // One of its own commands may be the default one.
  const known = [command, ...command.commands]
    .flatMap(({ options }) => options)
    .flatMap(({ long, short }) => [long, short]);
  const unknown = flags.find((flag) => ![...known, "--help"].includes(flag.replace(/=.*/, "")));
  return unknown && `no flag ${unknown}`;
}

function faultsIn(program: Command, source: string): string[] {
  return source
    .replaceAll(/\$\{(?:[^{}]|\{[^{}]*\})*\}|\{\w+\}|<[\w ,.=-]+>/g, VALUE)
    .split("\n")
    .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
    .flatMap((line) =>
      [...line.matchAll(/(?<![\w./@-])cocoon-net (?=((?:[^"`';:,.()|&>#\\]|[.,:]\w)*))/g)].flatMap(
        ({ index, 1: text = "" }) => {
          const before = line.slice(0, index);
          const fault = mentioned(
            program,
            text,
            BEFORE_COMMAND.test(before) || before.endsWith('"'),
          );
          return fault === undefined ? [] : `cocoon-net ${text}: ${fault}`;
        },
      ),
    );
}

test("each command of the table parses", () => {
  const lines = Object.values<Rows[string]>(PROBLEMS)
    .flatMap(({ run }) => run?.split(" && ") ?? [])
    .filter((line) => line.startsWith("cocoon-net "))
    .flatMap((line) =>
      ["init", "adopt", "teardown"]
        .slice(0, line.includes("{command}") ? 3 : line.includes("{setUp}") ? 2 : 1)
        .map((name) => line.replace(/\{(setUp|command)\}/, name)),
    )
    .map((line) => line.replace("{members}", "--vm a").replaceAll(/\{\w+\}|<.*?>/g, VALUE));
  expect([...new Set(lines)].filter((line) => parsed(line) !== undefined)).toEqual([]);
});

test("each example of the help parses", () => {
  const lines = leafCommands().flatMap(
    (command) => helpNotes(command).match(/(?<=^ {2}(?:dist\/)?)cocoon-net [^|>#&\n]*/gm) ?? [],
  );
  expect(lines.length).toBeGreaterThan(100);
  expect(lines.map((line) => [line, parsed(line)]).filter(([, fault]) => fault)).toEqual([]);
});

test("each command in a message or in the manual exists, with its flags", () => {
  const program = parser();
  const paths = globSync(
    [
      `${PRODUCT}/**/*.{ts,tsx}`,
      "README.md",
      "docs/*.md",
      "docs/reference/*.md",
      "packaging/*.yaml",
    ],
    { cwd: ROOT },
  );
  const faults = paths.flatMap((path) =>
    faultsIn(program, readFileSync(`${ROOT}/${path}`, "utf8")).map((fault) => `${path}: ${fault}`),
  );
  expect(faults).toEqual([]);
});

test.each([
  ["hint: `run cocoon-net unreserve ${ip} first`", "no command unreserve"],
  ['"cocoon-net node remove"', "no command remove"],
  ['"next: cocoon-net reserve --delete 10.0.0.2"', "no flag --delete"],
])("the search finds the fault in %s", (source, fault) => {
  expect(faultsIn(parser(), source)).toEqual([expect.stringContaining(fault)]);
});
