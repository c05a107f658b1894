// The rules of a tortured cluster: each reads the whole history, and answers with what was broken.

import { clashes, doubled, notItsOwn, unfenced } from "./gift-rules.ts";
import type { Event } from "./history.ts";
import { acceptedTooSoon } from "./move-rules.ts";
import { backwards, restless } from "./peace-rules.ts";
import { wrongChanges } from "./store-rules.ts";
import { timelineOf } from "./timeline.ts";

export function violationsOf(history: readonly Event[]): readonly string[] {
  const timeline = timelineOf(history);
  return [
    ...clashes(history),
    ...doubled(history),
    ...notItsOwn(history, timeline),
    ...unfenced(history, timeline),
    ...wrongChanges(history, timeline),
    ...acceptedTooSoon(timeline),
    ...restless(history, timeline),
    ...backwards(history),
  ];
}
