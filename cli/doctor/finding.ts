// One line of doctor's answer: what was checked, how it is, what people notice of it, and what to do.

import type { Finding as TableFinding } from "#core/problems/finding.ts";

export type Finding = TableFinding;

export const problem = (
  check: string,
  detail: string,
  remedy: string,
  symptom?: string,
): Finding => ({
  check,
  state: "problem",
  detail,
  ...(symptom === undefined ? {} : { symptom }),
  remedy,
});
export const warning = (
  check: string,
  detail: string,
  remedy: string,
  symptom?: string,
): Finding => ({
  ...problem(check, detail, remedy, symptom),
  state: "warning",
});
