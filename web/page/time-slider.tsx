// Chooses the time that the map and the table show: a slider for the last day, and a field for any time.

import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { timeText } from "./words.ts";

const MINUTE = 60_000;
const DAY_MINUTES = 1_440;

interface TimeProps {
  readonly now: number;
  readonly at: number | undefined;
  readonly onTime: (at: number | undefined) => void;
}

export function TimeSlider({ now, at, onTime }: TimeProps): VNode {
  const field = useRef<HTMLInputElement>(null);
  // A controlled field would lose a half-typed date at each poll.
  useLayoutEffect(() => {
    if (field.current && field.current !== document.activeElement)
      field.current.value = localText(at ?? now - (now % MINUTE));
  }, [at, now]);
  return (
    <div class="controls">
      <label for="time">As it was</label>
      <input
        id="time"
        type="range"
        min={-DAY_MINUTES}
        max={0}
        value={Math.round(((at ?? now) - now) / MINUTE)}
        aria-valuetext={timeText(at) || "now"}
        onInput={({ currentTarget: { valueAsNumber: minutes } }) =>
          onTime(minutes === 0 ? undefined : now + minutes * MINUTE)
        }
      />
      <input
        ref={field}
        type="datetime-local"
        step={1}
        aria-label="Exact time"
        onInput={({ currentTarget }) => {
          const time = Date.parse(currentTarget.value);
          if (time > 0) onTime(time);
        }}
      />
      <button disabled={at === undefined} onClick={() => onTime(undefined)}>
        Now
      </button>
    </div>
  );
}

const localText = (time: number): string =>
  new Date(time - new Date(time).getTimezoneOffset() * MINUTE)
    .toISOString()
    .slice(0, -".000Z".length);
