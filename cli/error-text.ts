// How a command reports an error: as text or as JSON, and in one wording when root is missing.

import { BrokerError, toBrokerError } from "#core/errors.ts";
import type { Terminal } from "./terminal.ts";
import { wrap, wrapAroundCommands } from "./wrap-text.ts";

/** Read from the raw words, because a usage error leaves the command line unparsed. */
export const wantsData = (argv: readonly string[]): boolean =>
  / (-o ?|--output[ =])(json|yaml)( |$)/i.test(argv.join(" "));

/** One line of JSON is also YAML. */
export function errorText({ code, message, details, hint }: BrokerError, asData: boolean): string {
  if (asData) return `${JSON.stringify({ code, message, details, hint })}\n`;
  return `cocoon-net: ${message}\n${details === "" ? "" : `  ${details}\n`}${hint === "" ? "" : `next: ${hint}\n`}`;
}

/** Breaks the message and the hint between words. Details and texts of several lines keep their layout. */
export function errorOnTerminal(error: BrokerError, terminal: Terminal): string {
  const [first = "", ...rest] = errorText(error, false).split("\n");
  const lead = "next: ";
  const further = rest.map((line) =>
    line.startsWith(lead)
      ? lead + wrapAroundCommands(line.slice(lead.length), lead.length, terminal)
      : line,
  );
  return [wrap(first, 0, terminal), ...further].join("\n");
}

export function errorForUser(thrown: unknown): BrokerError {
  const error = toBrokerError(thrown);
  if (process.geteuid?.() !== 0 && isCausedBy(error, ["EACCES", "EPERM"]))
    return new BrokerError("permission-denied", "this command needs root", {
      details: error.message,
      hint: "run it again with sudo",
    });
  if (error.code === "internal" && isCausedBy(error, ["ENOSPC", "EDQUOT"]))
    return new BrokerError("system-failure", "the disk is full", {
      details: error.message,
      hint: "free some space, then run the command again",
    });
  return error;
}

const isCausedBy = (error: unknown, codes: readonly unknown[]): boolean =>
  error instanceof Error &&
  (("code" in error && codes.includes(error.code)) || isCausedBy(error.cause, codes));
