// The result of doctor --traffic for people: a table of paths, the steps of traced packets, then each remedy once.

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

function stepsInWords({ check, steps }: PathFinding): string {
  const lines = Object.entries(steps ?? {})
    .filter(([, seen]) => seen.length > 0)
    .map(([packet, seen]) => `  ${packet}: ${oneLine(seen.join(" > "))}\n`);
  return lines.length === 0 ? "" : `${oneLine(check)}\n${lines.join("")}`;
}
