// The recorded calls of the stable phases, and the check against them.

import { readFileSync, writeFileSync } from "node:fs";
import { CALLS, type Costs } from "./count.ts";
import { costTable, figure } from "./report.ts";
import type { Phase } from "./scenario.ts";

/** The other phases depend on the kernel's link messages, or on how the output of `nft` and `iptables-save` arrives. */
const STABLE: readonly Phase[] = ["start", "lone", "storm", "attach", "attached", "add", "reuse"];
const TOLERANCE_PERCENT = 3;
const FILE = new URL("recorded.json", import.meta.url);
const PAGE = new URL("../../docs/performance.md", import.meta.url);
const TABLE = /(?<=<!-- counts -->\n\n)(?:\|.*\n)+/;

export type Recorded = Partial<Record<Phase, number>>;

export interface Verdict {
  readonly passed: boolean;
  readonly text: string;
}

export const readRecorded = (): Recorded => JSON.parse(readFileSync(FILE, "utf8"));

/** Records the highest count of the runs, and puts the first run on the performance page. */
export function record(runs: readonly [Costs, ...Costs[]]): void {
  const page = readFileSync(PAGE, "utf8");
  if (!TABLE.test(page)) throw new Error("the page has no table after <!-- counts -->");
  writeFileSync(
    PAGE,
    page.replace(TABLE, () => costTable(runs[0])),
  );
  const counts = STABLE.map(
    (phase) => [phase, Math.ceil(Math.max(...callsOf(runs, phase)))] as const,
  );
  const recorded = Object.fromEntries(counts.filter(([, calls]) => calls > 0));
  writeFileSync(FILE, `${JSON.stringify(recorded, undefined, 2)}\n`);
}

/** One verdict for each recorded phase. Chance only adds work, so the lowest count of the runs is judged. */
export function judge(runs: readonly Costs[], recorded: Recorded): Verdict[] {
  return STABLE.flatMap((phase) => {
    const limit = recorded[phase];
    if (limit === undefined) return [];
    const calls = Math.min(...callsOf(runs, phase));
    if (calls === Infinity) return [{ passed: false, text: `${phase} was not counted` }];
    const text = `${phase} makes ${figure(calls)} calls; ${figure(limit)} are recorded, and ${TOLERANCE_PERCENT} % more are allowed`;
    return [{ passed: calls * 100 <= limit * (100 + TOLERANCE_PERCENT), text }];
  });
}

const callsOf = (runs: readonly Costs[], phase: Phase): number[] =>
  runs.flatMap((costs) => costs.get(phase)?.totals[CALLS] ?? []);
