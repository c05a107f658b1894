// The page's words for kinds of addresses and for times.

import { CELLS, type Kind } from "#web/view.ts";

export const KIND_NAMES: Readonly<Record<Kind, string>> = {
  pod: "pod",
  vm: "VM",
  unknown: "unknown holder",
  reserved: "reserved",
  cooling: "cooling down",
  quarantined: "quarantined",
  free: "free",
  outside: "not in the pool",
};

export const KINDS: readonly Kind[] = Object.keys(CELLS).filter((key): key is Kind => key in CELLS);

export const kindOf = (cell = ""): Kind =>
  KINDS.find((kind) => CELLS[kind] === cell.toLowerCase()) ?? "outside";

const TIME = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

export const timeText = (time: number | undefined): string =>
  time === undefined ? "" : TIME.format(time);
