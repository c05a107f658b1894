// How full a central store is, and from when that is worth a warning.

import { type Finding, findingOf, ok } from "#core/problems/finding.ts";

const WARN_FROM = 0.7;
const MEBIBYTE = 2 ** 20;

export interface StoreUsage {
  /** Both in bytes. */
  readonly used: number;
  readonly quota: number;
  /** How an operator makes room. */
  readonly remedy: string;
}

export const isFilling = ({ used, quota }: Omit<StoreUsage, "remedy">): boolean =>
  used >= WARN_FROM * quota;

export function judgeUsage(usage: StoreUsage | undefined): Finding {
  if (usage === undefined) return ok("space", "has no limit");
  const percent = Math.floor((100 * usage.used) / usage.quota);
  const quota = Math.round(usage.quota / MEBIBYTE);
  const finding = findingOf("space", { percent, quota, hint: usage.remedy });
  return isFilling(usage) ? finding : ok("space", finding.detail);
}
