// One line of doctor's or store check's answer: what was checked, how it is, and what to do.

import type { Report } from "./row.ts";
import { type FactsFor, type ProblemKey, problemOf } from "./table.ts";

export interface Finding {
  readonly check: string;
  readonly state: "ok" | "warning" | "problem";
  /** What was found; where something is wrong, the cause. */
  readonly detail: string;
  /** What people notice of it; absent where the detail says it all. */
  readonly symptom?: string;
  /** What to do; empty when nothing is wrong. */
  readonly remedy: string;
  /** The commands in `remedy`, each with its arguments. Empty or absent if `remedy` is advice. */
  readonly commands?: string[][];
  /** The check could not run. Its state is `ok`, because another finding reports the cause. */
  readonly skipped?: true;
}

export const ok = (check: string, detail: string): Finding => ({
  check,
  state: "ok",
  detail,
  remedy: "",
});

export const skipped = (check: string, why: string): Finding => ({
  ...ok(check, why),
  skipped: true,
});

/** A row of the table as the result of the check that its label names. */
export const findingOf = <Key extends ProblemKey>(key: Key, ...facts: FactsFor<Key>): Finding =>
  asFinding(key.replace(/\/.*/, ""), problemOf(key, ...facts));

export const asFinding = (check: string, report: Report): Finding => ({
  check,
  state: report.severity,
  detail: report.why,
  ...(report.what === "" ? {} : { symptom: report.what }),
  remedy: report.next,
  commands: report.commands,
});
