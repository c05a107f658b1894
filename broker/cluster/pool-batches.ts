// Changes of pool.json that wait at the same time share one lock and one write.

import type { PoolFile } from "#state/pool-file.ts";
import { oneAtATime } from "./one-at-a-time.ts";

/** Undefined leaves the file as it is. */
type PoolChange = (pool: PoolFile) => PoolFile | undefined;
/** Resolves when the result is on disk. */
export type ChangePool = (change: PoolChange) => Promise<void>;

export function inBatches(changePool: ChangePool): ChangePool {
  const exclusively = oneAtATime();
  let next: { readonly changes: PoolChange[]; readonly done: Promise<void> } | undefined;

  function begin(): NonNullable<typeof next> {
    const changes: PoolChange[] = [];
    const done = exclusively(() => {
      next = undefined;
      return changePool((file) => {
        let changed: PoolFile | undefined;
        for (const change of changes) changed = change(changed ?? file) ?? changed;
        return changed;
      });
    });
    return { changes, done };
  }

  return (change) => {
    next ??= begin();
    next.changes.push(change);
    return next.done;
  };
}
