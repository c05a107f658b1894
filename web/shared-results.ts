// Lets open pages share a result for a short time. It holds no memory and no timer once they close.

import { BoundedMap } from "#core/bounded-map.ts";

const MAX_RESULTS = 32;

export type SharedResults<Result> = (
  key: string,
  compute: () => Promise<Result>,
) => Promise<Result>;

export function sharedResults<Result>(lifetimeMs: number): SharedResults<Result> {
  const results = new BoundedMap<string, Promise<Result>>(MAX_RESULTS);
  return (key, compute) => {
    const known = results.get(key);
    if (known !== undefined) return known;
    const result = compute();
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
