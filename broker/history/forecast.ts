// Estimates when the pool runs out, from a straight line through its recent use.

import type { Forecast } from "#api/problems.ts";
import { DAY, HOUR, MINUTE, type Millis } from "#core/time.ts";

export interface UseSample {
  readonly at: Millis;
  /** Addresses that a new client cannot get. Cooling addresses are available. */
  readonly used: number;
  readonly size: number;
}

export const FORECAST_WINDOW = 7 * DAY;
const WINDOWS = [HOUR, 6 * HOUR, DAY, FORECAST_WINDOW];
const SHORTEST = 10 * MINUTE;
const HORIZON = 365 * DAY;
const POINTS = 48;
/** The least R². A single jump, such as one deployment, reaches 0.75 and is no trend. */
const LEAST_FIT = 0.8;
/** A trend that is shorter than the history is extended to at most this many times its length. */
const REACH = 4;

/** `samples` are oldest first, and each holds until the next. The earliest estimate of all windows wins. */
export function forecast(samples: readonly UseSample[], now: UseSample): Forecast {
  const left = now.size - now.used;
  if (left <= 0) return { trend: "full", text: "the pool is full" };
  const known = now.at - (samples[0]?.at ?? now.at);
  if (known < SHORTEST)
    return { trend: "unknown", text: "no forecast yet: it needs 10 minutes of history" };
  let best = { rate: 0, span: 0 };
  for (const window of WINDOWS) {
    const span = Math.min(window, known);
    const rate = growthRate(samples, now, span);
    const isLongest = span === Math.min(known, FORECAST_WINDOW);
    if (rate > best.rate && (isLongest || left / rate <= REACH * span)) best = { rate, span };
  }
  if (best.rate === 0)
    return {
      trend: "steady",
      text: `no steady growth in the last ${roughly(Math.min(known, FORECAST_WINDOW))}`,
    };
  const remaining = Math.round(left / best.rate);
  if (remaining > HORIZON)
    return {
      trend: "steady",
      text: `not full within a year at the rate of the last ${roughly(best.span)}`,
    };
  return {
    trend: "growing",
    fullAt: now.at + remaining,
    perDay: Math.round(best.rate * DAY * 10) / 10,
    text: `full in about ${roughly(remaining)} at the rate of the last ${roughly(best.span)}`,
  };
}

/** Addresses per millisecond by least squares over evenly spaced points; 0 unless a line fits. */
function growthRate(samples: readonly UseSample[], now: UseSample, span: Millis): number {
  const step = span / POINTS;
  const values = Array.from(
    { length: POINTS },
    (_, index) => samples.findLast(({ at }) => at <= now.at - span + index * step)?.used ?? 0,
  );
  values.push(now.used);
  const mean = values.reduce((sum, value) => sum + value) / values.length;
  let [xy, xx, yy] = [0, 0, 0];
  for (const [index, value] of values.entries()) {
    const [x, y] = [index - POINTS / 2, value - mean];
    xy += x * y;
    xx += x * x;
    yy += y * y;
  }
  return xy * xy >= LEAST_FIT * xx * yy ? xy / xx / step : 0;
}

function roughly(time: Millis): string {
  if (time >= 2 * DAY) return `${Math.round(time / DAY)} days`;
  return time >= 2 * HOUR ? `${Math.round(time / HOUR)} hours` : `${Math.ceil(time / MINUTE)} min`;
}
