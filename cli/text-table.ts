// Tables of plain text: columns as wide as their longest cell, two spaces between them.

import { CONTROLS } from "#core/printable.ts";

/** Cells are shown on one line; the last column is not padded. No rows: the header alone. */
export function formatTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const widths = columnWidths([header, ...rows]);
  return [header, ...rows].map((cells) => formatRow(cells, widths)).join("");
}

export const columnWidths = (rows: readonly (readonly string[])[]): readonly number[] =>
  (rows[0] ?? []).map((_, column) =>
    rows.reduce((most, cells) => Math.max(most, oneLine(cells[column] ?? "").length), 0),
  );

/** A line of a table whose widths are known: of one that goes on, for example. */
export const formatRow = (cells: readonly string[], widths: readonly number[]): string =>
  `${cells
    .map((cell, column) => oneLine(cell).padEnd(widths[column] ?? 0))
    .join("  ")
    .trimEnd()}\n`;

/** Names beside values, one pair a line. */
export function formatPairs(pairs: readonly (readonly [name: string, value: string])[]): string {
  const [width = 0] = columnWidths(pairs);
  return pairs
    .map(([name, value]) => `${name.padEnd(width)}  ${oneLine(value)}`.trimEnd())
    .join("\n")
    .concat("\n");
}

const CONTROL_RUNS = new RegExp(`${CONTROLS.source}+`, "gu");

/** Whatever a guest called itself must not move the cursor. Colours go too: add them to finished lines. */
export const oneLine = (text: string): string => text.replaceAll(CONTROL_RUNS, " ");
