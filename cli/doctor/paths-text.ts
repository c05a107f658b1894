// The result of doctor --traffic for people: a table of paths, the steps of traced packets, each remedy once, and a verdict.

import type { PathFinding } from "#cli/doctor/traffic/path-finding.ts";
import type { Terminal } from "#cli/terminal.ts";
import { columnWidths, oneLine } from "#cli/text-table.ts";
import { wrap, wrapRemedy } from "#cli/wrap-text.ts";

export function pathsInWords(
  findings: readonly PathFinding[],
  wide: boolean,
  terminal: Terminal,
): string {
  const rows = findings.map(({ from, to, node, result, detail }) => [
    from,
    node ?? to,
    result,
    detail,
  ]);
  const remedies = new Map(findings.map(({ remedy, commands }) => [remedy, commands]));
  remedies.delete("");
  const lines = [["FROM", "TO", "RESULT", "DETAIL"], ...rows];
  const widths = columnWidths(lines).slice(0, -1);
  const table = lines
    .map((cells) => {
      const lead = widths.map((width, at) => oneLine(cells[at] ?? "").padEnd(width + 2)).join("");
      return `${lead}${wrap(cells.at(-1) ?? "", lead.length, terminal)}\n`;
    })
    .join("");
  const shown = wide ? findings : tellingPaths(findings);
  const steps = shown.map((finding) => stepsInWords(finding, terminal)).join("");
  return (
    table +
    (steps && `\n${steps}`) +
    [...remedies]
      .map(
        ([next, commands]) =>
          `next: ${wrapRemedy({ next, commands }, "next: ".length, terminal)}\n`,
      )
      .join("")
  );
}

/** The first fault of each pair, because its rows mostly differ in their protocol alone. Without a fault, the way out. */
function tellingPaths(findings: readonly PathFinding[]): readonly PathFinding[] {
  const faults = findings.filter(({ state, result }) => state !== "ok" || result === "blocked");
  const shown =
    faults.length > 0 ? faults : findings.filter(({ to }) => to === "target" || to === "outside");
  return [...Map.groupBy(shown, ({ check }) => check).values()].flatMap((some) => some.slice(0, 1));
}

/** One sentence. `subject` is absent for temporary guests. `isLocal`: no server beyond the node was tested. */
export function verdictOf(
  findings: readonly PathFinding[],
  subject: string | undefined,
  isLocal: boolean,
): string {
  const who = subject ?? "this node";
  const count = (wanted: PathFinding["result"]): number =>
    findings.filter(({ result }) => result === wanted).length;
  const first = (wanted: PathFinding["state"]): string | undefined => {
    const found = findings.find(({ state, result }) => state === wanted && result !== "skipped");
    return found && `from ${found.check}: ${found.detail.replace(/^.*?inferred: /, "")}`;
  };
  const counts = [
    `${count("passes")} of ${findings.length} tests passed`,
    ...(["blocked", "skipped"] as const).flatMap((result) =>
      count(result) === 0 ? [] : `${count(result)} ${result}`,
    ),
  ].join(", ");
  const [problem, warning] = [first("problem"), first("warning")];
  const isIncomplete = findings.some(({ state }) => state !== "ok") || count("passes") === 0;
  const sentence =
    problem !== undefined
      ? `${who} has a fault on the path ${problem}`
      : warning !== undefined
        ? `${who} may have a fault on the path ${warning}`
        : isIncomplete
          ? `the test of ${who} is incomplete (${counts})`
          : `no fault was found ${isLocal && subject === undefined ? "inside" : "for"} ${who} (${counts})${isLocal ? "; add --to HOST:PORT to test a server too" : ""}`;
  return `Verdict: ${sentence}.`;
}

function stepsInWords({ check, steps }: PathFinding, terminal: Terminal): string {
  const lines = Object.entries(steps ?? {})
    .filter(([, seen]) => seen.length > 0)
    .map(
      ([packet, seen]) => `  ${packet}: ${wrap(seen.join(" > "), packet.length + 4, terminal)}\n`,
    );
  return lines.length === 0 ? "" : `${oneLine(check)}\n${lines.join("")}`;
}
