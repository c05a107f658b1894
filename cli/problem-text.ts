// The list of problems as text.

import type { Problem } from "#api/problems.ts";
import type { StatusAnswer } from "#api/contract.ts";
import { imagePod } from "#config/pod-access.ts";
import type { BrokerError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { rewriteCommands } from "#core/problems/row.ts";
import { withKubectlHints } from "#core/daemon-set-hints.ts";
import type { Terminal } from "./terminal.ts";
import { wrap, wrapRemedy } from "./wrap-text.ts";

const SHOWN = 12;
const INDENT = "problem: ".length;

/** One cause is one entry: a full disk stands for every write that it has failed. */
function byCause(problems: readonly Problem[]): readonly Problem[] {
  if (!problems.some(({ code }) => code === "disk-full")) return problems;
  const effects = problems.filter(({ why }) =>
    /ENOSPC|no space left|disk is nearly full|ledger has not been writable/i.test(why),
  );
  const isDown = effects.some(({ code }) => code === "not-serving");
  return problems
    .filter((one) => !effects.includes(one))
    .map((one) =>
      one.code === "disk-full" && isDown
        ? { ...one, what: "The disk is full, so pods and VMs get no addresses" }
        : one,
    );
}

/** All keys in which pool.json differs are one entry, with the remedy that applies them all. */
export function withOnePoolFileEntry(problems: readonly Problem[]): readonly Problem[] {
  const entries = problems.filter(({ code }) => code === "pool-json");
  const [first] = entries;
  if (first === undefined) return problems;
  const strongest = entries.find(({ why }) => !why.includes("; reload the broker")) ?? first;
  const whys = entries.map(({ why }) => why.replace(/; re\w+ the broker to apply the file$/, ""));
  const merged = { ...strongest, why: whys.join("; ") };
  return problems.flatMap((one) => (one === first ? merged : entries.includes(one) ? [] : one));
}

export function problemsText(all: readonly Problem[], terminal: Terminal, wide: boolean): string {
  const problems = wide ? all : withOnePoolFileEntry(byCause(all));
  const shown = wide ? problems : problems.slice(0, SHOWN);
  const entries = shown.map(
    ({ severity, what, why, ...remedy }) =>
      `${terminal.colour(severity === "problem" ? "red" : "yellow", severity)}: ${wrap(what, INDENT, terminal)}\n    why: ${wrap(why, INDENT, terminal)}\n   next: ${wrapRemedy(remedy, INDENT, terminal)}\n`,
  );
  const more = problems.length - shown.length;
  return `${entries.join("")}${more > 0 ? `and ${more} more: use --output wide\n` : ""}`;
}

export const configProblem = ({ message, hint }: BrokerError): Problem => ({
  code: "config",
  ...problemOf("config", { why: `${message}; ${hint}` }),
});

/** The terminal rewrites printed commands for a pod, but cannot see a command that is a list. */
export function forThisHost<Entry extends Pick<Problem, "commands">>(entry: Entry): Entry {
  const pod = imagePod();
  if (pod === undefined || entry.commands === undefined) return entry;
  const commands = rewriteCommands(entry.commands, (text) => withKubectlHints(text, pod));
  return { ...entry, commands };
}

/** A broker of an earlier release reports sentences only. */
export const problemsOf = ({
  problems,
  warnings,
}: Pick<StatusAnswer, "problems" | "warnings">): readonly Problem[] =>
  problems ??
  warnings.map((why) => ({
    code: "broker",
    severity: "warning",
    what: "The broker has a warning",
    why,
    next: "journalctl -u cocoon-net",
  }));
