// Limits how long a stopping process waits for an unreachable store.

import { type Millis, SECOND } from "#core/time.ts";
import type { Store } from "./store.ts";

/** A working store ends the last calls and the session well within this time. Otherwise the session expires. */
const STOP_LIMIT: Millis = 3 * SECOND;

/** Closes the store soon after the signal aborts, which fails the calls that still wait. Dispose the result before the store. */
export function closeOnStop(store: Store, signal: AbortSignal): Disposable {
  let timer: NodeJS.Timeout | undefined;
  const close = (): void => void store[Symbol.asyncDispose]().then(undefined, () => undefined);
  const wait = (): void => void (timer = setTimeout(close, STOP_LIMIT));
  if (signal.aborted) wait();
  else signal.addEventListener("abort", wait, { once: true });
  return {
    [Symbol.dispose]() {
      signal.removeEventListener("abort", wait);
      clearTimeout(timer);
    },
  };
}
