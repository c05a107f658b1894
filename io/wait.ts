// Waits that leave no timer behind: a pause that a signal ends, and time limits for other work.

/** Waits that long or until the signal aborts; never rejects. */
export function pause(milliseconds: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, milliseconds);
    signal.addEventListener("abort", end, { once: true });
  });
}

/** The outcome of `work`, or that of `late` once the time is up. The work itself goes on. */
export async function within<Result, Late>(
  milliseconds: number,
  work: Promise<Result>,
  late: () => Late | Promise<Late>,
): Promise<Result | Late> {
  const { promise: expired, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, milliseconds);
  try {
    return await Promise.race([work, expired.then(late)]);
  } finally {
    clearTimeout(timer);
  }
}

const TICK = 100;

/**
 * A time limit for a peer's answer. A period in which this process is blocked counts as one tick. A plain timer would then
 * fire before the process has read an answer that came in time.
 */
export function peerTimeout(milliseconds: number): Disposable & { readonly signal: AbortSignal } {
  const limit = new AbortController();
  let left = milliseconds;
  const timer = setInterval(() => {
    left -= TICK;
    if (left <= 0) limit.abort();
  }, TICK);
  return { signal: limit.signal, [Symbol.dispose]: () => clearInterval(timer) };
}
