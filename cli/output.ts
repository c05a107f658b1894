// The four ways in which a command shows its answer.

import { type Command, Option } from "commander";
import type { Context } from "./context.ts";

const formats = ["table", "wide", "json", "yaml"] as const;
type Format = (typeof formats)[number];

export const outputOption = (): Option =>
  new Option("-o, --output <format>", "output format").choices(formats).default("table");

/** Whether `--output` asks for what programs read; if not, for what people read. */
export const isForPrograms = (command: Command): boolean =>
  ["json", "yaml"].includes(formatOf(command));

export const isWide = (command: Command): boolean => formatOf(command) === "wide";

/** Shows `data` to programs, or to people the text that `words` makes of it. */
export async function showAnswer(
  { terminal }: Context,
  command: Command,
  data: unknown,
  words: (wide: boolean) => string,
): Promise<void> {
  const format = formatOf(command);
  switch (format) {
    case "json":
      return terminal.out(`${JSON.stringify(data, undefined, 2)}\n`);
    case "yaml":
      return terminal.out((await import("#config/yaml-map.ts")).formatYaml(data));
    case "table":
    case "wide":
      return terminal.out(words(format === "wide"));
    default:
      return format satisfies never;
  }
}

/** commander has checked the choice. */
const formatOf = (command: Command): Format => command.opts<{ output: Format }>().output;
