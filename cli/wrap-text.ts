// Breaks text between words for a terminal. A pipe gets each text on one line.

import type { Remedy } from "#core/problems/row.ts";
import type { Terminal } from "./terminal.ts";
import { oneLine } from "./text-table.ts";

/** A narrower column is harder to read than the terminal's own line breaks. */
const LEAST_WIDTH = 24;

type Screen = Pick<Terminal, "screen">;

/** A command inside a sentence: a known program or a word before an option, up to the end of its clause. */
const COMMAND =
  /(?:(?:cocoon-net|systemctl|journalctl|kubectl|gcloud|apt-get|modprobe|sysctl|iptables|nft|ip|rm|sudo) |\S+ (?=-\w))(?: '[^']*'|.)*?(?:[;,.](?= )|$)/;
const COMMAND_OR_WORD = new RegExp(`${COMMAND.source}|\\S+`, "g");

/** For text that starts at the column `indent`, as its further lines do. A word that is too long stays whole. */
export const wrap = (text: string, indent: number, terminal: Screen): string =>
  fill(oneLine(text).split(" "), indent, terminal);

/** For prose that may quote commands. Each command stays on one line, so that it can be copied. */
export const wrapAroundCommands = (text: string, indent: number, terminal: Screen): string =>
  terminal.screen === undefined
    ? oneLine(text)
    : fill(oneLine(text).match(COMMAND_OR_WORD) ?? [], indent, terminal);

function fill(words: readonly string[], indent: number, { screen }: Screen): string {
  const width = screen === undefined ? Infinity : screen.columns() - indent;
  if (width < LEAST_WIDTH) return words.join(" ");
  const lines: string[] = [];
  for (const word of words) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= width)
      lines[lines.length - 1] += ` ${word}`;
    else lines.push(word);
  }
  return lines.join(`\n${" ".repeat(indent)}`);
}

/** The commands stay on one line, so that they can be copied. */
export function wrapRemedy(
  { next, commands }: Pick<Remedy, "next"> & { readonly commands?: Remedy["commands"] | undefined },
  indent: number,
  terminal: Screen,
): string {
  const program = commands?.[0]?.[0];
  if (program === undefined) return wrap(next, indent, terminal);
  const end = next.startsWith(`${program} `) ? -1 : next.indexOf(`: ${program} `);
  const fits = indent + next.length <= (terminal.screen?.columns() ?? Infinity);
  if (end < 0 || fits) return oneLine(next);
  const advice = wrap(next.slice(0, end + 1), indent, terminal);
  return `${advice}\n${" ".repeat(indent)}${oneLine(next.slice(end + 2))}`;
}
