// Times as people read them: how long ago, or how long until; and RFC 3339 for programs.

import { DAY, HOUR, MINUTE, type Millis, SECOND } from "#core/time.ts";

const units: readonly (readonly [Millis, string])[] = [
  [DAY, "d"],
  [HOUR, "h"],
  [MINUTE, "min"],
  [SECOND, "s"],
];

/** For example `2 h ago`, `in 3 d`, `now`. */
export function relative(time: Millis, now: Millis): string {
  const text = duration(Math.abs(time - now));
  if (text === undefined) return "now";
  return time < now ? `${text} ago` : `in ${text}`;
}

/** RFC 3339 in UTC. */
export const rfc3339 = (time: Millis): string => new Date(time).toISOString();

/** In the machine's time zone, in a form that `--at` accepts: `2026-01-31 03:00:00`. */
export const localTime = (time: Millis): string =>
  rfc3339(time - new Date(time).getTimezoneOffset() * MINUTE)
    .slice(0, 19)
    .replace("T", " ");

function duration(length: Millis): string | undefined {
  const unit = units.find(([size]) => length >= size);
  return unit === undefined ? undefined : `${Math.floor(length / unit[0])} ${unit[1]}`;
}
