// The result of doctor --traffic for people: a table of paths, the steps of traced packets, each remedy once, and a verdict.

import type { PathFinding } from "#cli/doctor/traffic/path-finding.ts";
import { formatTable, oneLine } from "#cli/text-table.ts";

export function pathsInWords(findings: readonly PathFinding[], wide: boolean): string {
  const rows = findings.map(({ from, to, node, result, detail }) => [
    from,
    node ?? to,
    result,
    detail,
  ]);
  const remedies = new Set(findings.flatMap(({ remedy }) => (remedy === "" ? [] : [remedy])));
  const table = formatTable(["FROM", "TO", "RESULT", "DETAIL"], rows);
  // Rows of one pair mostly differ in their protocol alone.
  const pairs = Map.groupBy(findings, ({ check }) => check).values();
  const shown = wide
    ? findings
    : [...pairs].flatMap((some) => some.find(({ state }) => state !== "ok") ?? some.slice(-1));
  const steps = shown.map(stepsInWords).join("");
  return (
    table +
    (steps && `\n${steps}`) +
    [...remedies].map((remedy) => `next: ${oneLine(remedy)}\n`).join("")
  );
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
          : `no fault was found for ${who} (${counts})${isLocal ? "; add --to HOST:PORT to test a server too" : ""}`;
  return `Verdict: ${oneLine(sentence)}.\n`;
}

function stepsInWords({ check, steps }: PathFinding): string {
  const lines = Object.entries(steps ?? {})
    .filter(([, seen]) => seen.length > 0)
    .map(([packet, seen]) => `  ${packet}: ${oneLine(seen.join(" > "))}\n`);
  return lines.length === 0 ? "" : `${oneLine(check)}\n${lines.join("")}`;
}
