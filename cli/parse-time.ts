// Times as operators type them.

import { BrokerError } from "#core/errors.ts";
import { DAY, HOUR, MINUTE, type Millis, SECOND } from "#core/time.ts";

export const TIME_FORMS = '90m, 2h, 3d, 03:00, "yesterday 03:00", "2026-01-31 03:00" or RFC 3339';

const UNITS: Readonly<Record<string, Millis>> = {
  s: SECOND,
  m: MINUTE,
  h: HOUR,
  d: DAY,
  w: 7 * DAY,
};
const SPAN = /(\d+(?:\.\d+)?) ?(sec(?:ond)?s?|min(?:ute)?s?|hours?|days?|weeks?|[smhdw]) ?/g;
const CLOCK = /^(today|yesterday)? ?(?:([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?)?$/;
const DATE = /^(\d{4}-\d\d-\d\d)(?:[t ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(z|utc|[+-]\d\d:?\d\d)?)?$/;

/** A time without a zone is local. A time of day means its last occurrence. Throws unless the time is in the past. */
export function parseTime(text: string, now: Millis): Millis {
  const words = text.trim().toLowerCase();
  const time = words === "now" ? now : (ago(words, now) ?? timeOfDay(words, now) ?? dated(words));
  if (time !== undefined && time <= now) return Math.max(0, Math.round(time));
  throw new BrokerError(
    "invalid-request",
    `${JSON.stringify(text)} is ${time === undefined ? "not a time" : "in the future"}`,
    { hint: `write ${TIME_FORMS}` },
  );
}

function ago(words: string, now: Millis): Millis | undefined {
  const spans = words.replace(/^-|ago$/, "");
  if (spans === "" || spans.replaceAll(SPAN, "") !== "") return undefined;
  return [...spans.matchAll(SPAN)].reduce(
    (time, [, count, unit = ""]) => time - Number(count) * (UNITS[unit.charAt(0)] ?? 0),
    now,
  );
}

function timeOfDay(words: string, now: Millis): Millis | undefined {
  const [whole = "", day, hours = 0, minutes = 0, seconds = 0] = CLOCK.exec(words) ?? [];
  if (whole === "") return undefined;
  const on = (daysBack: number): Millis => {
    const date = new Date(now);
    date.setDate(date.getDate() - daysBack);
    return date.setHours(Number(hours), Number(minutes), Number(seconds), 0);
  };
  return day === "yesterday" || (day === undefined && on(0) > now) ? on(1) : on(0);
}

function dated(words: string): Millis | undefined {
  const [, day = "", clock = "00:00", zone = ""] = DATE.exec(words) ?? [];
  const time = Date.parse(`${day}T${clock}${zone.replace(/z|utc/, "Z")}`);
  // Date.parse turns 31 February into March.
  return Number.isNaN(time) || !new Date(day).toISOString().startsWith(day) ? undefined : time;
}
