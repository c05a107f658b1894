// The counts as text: a table of the phases, and the functions that cost most or changed most.

import type { Cost, Costs } from "./count.ts";
import { PHASES, type Phase } from "./scenario.ts";

export const figure = (count: number): string =>
  count.toLocaleString("en", { maximumFractionDigits: Math.abs(count) < 100 ? 1 : 0 });

const signed = (count: number): string => `${count > 0 ? "+" : ""}${figure(count)}`;
const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;

/** A Markdown table. With `base`, each cell also has the base's count. */
export function costTable(costs: Costs, base?: Costs): string {
  const units = Object.keys(costs.values().next().value?.totals ?? {});
  const rows = costs.entries().map(([phase, { totals }]) => {
    const cells = units.map((unit) => {
      const [count = 0, before] = [totals[unit], base?.get(phase)?.totals[unit]];
      return before === undefined ? figure(count) : `${figure(count)} (was ${figure(before)})`;
    });
    return line([`\`${phase}\``, PHASES[phase], ...cells]);
  });
  const head = ["phase", "what", ...units];
  return [line(head), line(head.map(() => "---")), ...rows].join("");
}

/** The largest parts of a phase. With `base`, the parts that changed most, gains first. */
export function largestParts(phase: Phase, cost: Cost, rows: number, base?: Cost): string {
  const names = new Set([...cost.parts.keys(), ...(base?.parts.keys() ?? [])]);
  const changes = Array.from(names, (name) => ({
    name,
    count: (cost.parts.get(name) ?? 0) - (base?.parts.get(name) ?? 0),
  }))
    .filter(({ count }) => Math.abs(count) >= 0.5)
    .toSorted((one, other) => Math.abs(other.count) - Math.abs(one.count))
    .slice(0, rows)
    .toSorted((one, other) => other.count - one.count);
  const text = base === undefined ? figure : signed;
  const lines = changes.map(({ name, count }) => `${text(count).padStart(10)}  ${name}\n`);
  return lines.length === 0 ? "" : `\n${PHASES[phase]}\n${lines.join("")}`;
}
