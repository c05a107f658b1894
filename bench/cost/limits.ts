// The recorded calls of the stable phases, and the check against them.

import { readFileSync, writeFileSync } from "node:fs";
import { CALLS, type Costs } from "./count.ts";
import { figure } from "./report.ts";
import type { Phase } from "./scenario.ts";

/** The other phases depend on the kernel's link messages, or on how the output of `nft` and `iptables-save` arrives. */
const STABLE: readonly Phase[] = ["start", "lone", "storm", "attached", "add"];
const TOLERANCE_PERCENT = 3;
const FILE = new URL("recorded.json", import.meta.url);

export type Recorded = Partial<Record<Phase, number>>;

export interface Verdict {
  readonly passed: boolean;
  readonly text: string;
}

export const readRecorded = (): Recorded => JSON.parse(readFileSync(FILE, "utf8"));

export function record(runs: readonly Costs[]): void {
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
