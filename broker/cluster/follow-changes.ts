// Task: keeps one subscription to the store, for a set of keys that changes with what the node holds.

import { isDeepStrictEqual } from "node:util";
import { type Millis, SECOND } from "#core/time.ts";
import { type Task, pause } from "#broker/task.ts";
import type { CentralStore, Interest } from "#cluster/central-store.ts";
import { subscribe } from "#cluster/subscribe.ts";

const RETRY: Millis = SECOND / 2;

export interface ChangeListener {
  readonly interest: () => Interest;
  readonly changed: (key: string) => void;
  /** A subscription began. Anything may have changed before it. */
  readonly missed: () => void;
}

export interface ChangeFollower extends Task {
  /** Subscribes again if the interest has changed. */
  refresh(): void;
}

export function followChanges(central: CentralStore, listener: ChangeListener): ChangeFollower {
  let current: { readonly interest: Interest; readonly stop: AbortController } | undefined;
  return {
    name: "store changes",
    refresh() {
      if (!isDeepStrictEqual(current?.interest, listener.interest())) current?.stop.abort();
    },
    async run(signal) {
      signal.addEventListener("abort", () => current?.stop.abort(), { once: true });
      while (!signal.aborted) {
        const { interest, stop } = (current = {
          interest: listener.interest(),
          stop: new AbortController(),
        });
        try {
          for await (const keys of subscribe(central, interest, stop.signal))
            if (keys.length === 0) listener.missed();
            else keys.forEach((key) => listener.changed(key));
        } catch {
          // The control loop reports a store that is away, at the latest when its session ends.
        }
        await pause(RETRY, stop.signal);
        stop.abort();
      }
    },
  };
}
