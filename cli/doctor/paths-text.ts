// The result of doctor --traffic for people: a table of paths, then each remedy once.

import type { PathFinding } from "#cli/doctor/traffic/test-paths.ts";
import { formatTable, oneLine } from "#cli/text-table.ts";

export function pathsInWords(findings: readonly PathFinding[]): string {
  const rows = findings.map(({ from, to, node, result, detail }) => [
    from,
    node ?? to,
    result,
    detail,
  ]);
  const remedies = new Set(findings.flatMap(({ remedy }) => (remedy === "" ? [] : [remedy])));
  const table = formatTable(["FROM", "TO", "RESULT", "DETAIL"], rows);
  return table + [...remedies].map((remedy) => `next: ${oneLine(remedy)}\n`).join("");
}
