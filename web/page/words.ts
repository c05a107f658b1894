// The page's words for kinds of addresses and for times.

import { CELLS, type Holder, type Kind } from "#web/view.ts";

export const KIND_NAMES: Readonly<Record<Kind, string>> = {
  pod: "pod",
  vm: "VM",
  broken: "with a problem",
  stopped: "stopped",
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

export const stateOf = ({ problem, vmState }: Holder): string | undefined =>
  problem === undefined ? vmState : "has a problem";

/** For the legend: `3 pods`. */
export const countedName = (kind: Kind, count: number): string =>
  count !== 1 && ["pod", "vm", "unknown"].includes(kind)
    ? `${KIND_NAMES[kind]}s`
    : KIND_NAMES[kind];

const DATE = new Intl.DateTimeFormat(undefined, { day: "numeric", month: "short" });
const FULL_DATE = new Intl.DateTimeFormat(undefined, { dateStyle: "medium" });
const CLOCK = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

/** In the browser's time zone: `yesterday 03:00:00`. */
export const timeText = (time: number | undefined): string =>
  time === undefined ? "" : `${dayText(new Date(time))}\u00a0${CLOCK.format(time)}`;

function dayText(date: Date): string {
  const day = new Date();
  if (date.toDateString() === day.toDateString()) return "today";
  day.setDate(day.getDate() - 1);
  if (date.toDateString() === day.toDateString()) return "yesterday";
  return (date.getFullYear() === day.getFullYear() ? DATE : FULL_DATE).format(date);
}
