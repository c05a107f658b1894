// A process that is told to stop does not wait long for its store.

import { expect, onTestFinished, test, vi } from "vitest";
import { closeOnStop } from "#cluster/close-on-stop.ts";
import type { Store } from "#cluster/store.ts";

test("the store is closed three seconds after the signal, unless the work has ended", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const close = vi.fn(async () => undefined);
  const store = { [Symbol.asyncDispose]: close } as unknown as Store;
  const stop = new AbortController();
  using _waiting = closeOnStop(store, stop.signal);
  const ended = closeOnStop(store, stop.signal);
  vi.advanceTimersByTime(60_000);
  stop.abort();
  vi.advanceTimersByTime(2_999);
  ended[Symbol.dispose]();
  expect(close).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(close).toHaveBeenCalledOnce();
});
