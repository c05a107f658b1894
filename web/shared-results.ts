// Lets open pages share a result for a short time. It holds no memory and no timer once they close.

const MAX_RESULTS = 32;

export type SharedResults<Result> = (
  key: string,
  compute: () => Promise<Result>,
) => Promise<Result>;

export function sharedResults<Result>(
  lifetimeMs: number,
  limit = MAX_RESULTS,
): SharedResults<Result> {
  const results = new Map<string, Promise<Result>>();
  return (key, compute) => {
    const known = results.get(key);
    if (known !== undefined) return known;
    const result = compute();
    const [oldest = ""] = results.keys();
    if (results.size >= limit) results.delete(oldest);
    results.set(key, result);
    void result.then(
      () => expire(results, key, lifetimeMs),
      () => results.delete(key),
    );
    return result;
  };
}

function expire(results: Map<string, unknown>, key: string, afterMs: number): void {
  setTimeout(() => results.delete(key), afterMs).unref();
}
