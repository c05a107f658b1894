// How full a central store is, and from when that is worth a warning.

import type { StoreFinding } from "./store-finding.ts";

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

export function judgeUsage(usage: StoreUsage | undefined): Omit<StoreFinding, "check"> {
  if (usage === undefined) return { state: "ok", detail: "has no limit", remedy: "" };
  const { used, quota, remedy } = usage;
  const detail = `the store uses ${Math.floor((100 * used) / quota)} % of its quota of ${Math.round(quota / MEBIBYTE)} MiB`;
  return isFilling(usage)
    ? { state: "warning", detail, remedy }
    : { state: "ok", detail, remedy: "" };
}
