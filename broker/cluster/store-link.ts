// The node's link to the store: follows keys on one subscription, and publishes keys. Both resume after a new registration.

import { isDeepStrictEqual } from "node:util";
import { type Millis, SECOND } from "#core/time.ts";
import type { Keeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import type { CentralStore, Interest } from "#cluster/central-store.ts";
import { subscribe } from "#cluster/subscribe.ts";
import { pause } from "#io/wait.ts";
import { type KeyView, type Watcher, followKeys } from "./followed-keys.ts";
import type { Joined } from "./joined.ts";
import { type Publication, createPublisher } from "./publisher.ts";

const RETRY: Millis = SECOND / 2;

/** The link on one connection. */
export interface Connected {
  readonly tasks: readonly Task[];
  /** Subscribes again if a watcher's interest has changed. */
  refresh(): void;
  /** The node has registered, or is no longer a member. */
  resume(): void;
}

/** Call `follow` and `publish` before the first connection. */
export class StoreLink {
  readonly #joined: () => Joined | undefined;
  readonly #publishers: Keeper[] = [];
  readonly #followers: ((central: CentralStore, refresh: () => void) => Keeper & Watcher)[] = [];

  constructor(joined: () => Joined | undefined) {
    this.#joined = joined;
  }

  follow<Value>(view: KeyView<Value>): void {
    this.#followers.push((central, refresh) => followKeys(central, view, refresh));
  }

  /** Touch the result when the keys may have changed. */
  publish(publication: Publication): Pick<Keeper, "touch"> {
    const publisher = createPublisher(publication, this.#joined);
    this.#publishers.push(publisher);
    return publisher;
  }

  connect(central: CentralStore, watchers: readonly Watcher[]): Connected {
    const followers = this.#followers.map((create) => create(central, () => changes.refresh()));
    const changes = createSubscription(central, [...followers, ...watchers]);
    const keepers = [...followers, ...this.#publishers];
    return {
      tasks: [changes, ...keepers],
      refresh: () => changes.refresh(),
      resume: () => keepers.forEach((keeper) => keeper.touch()),
    };
  }
}

function createSubscription(
  central: CentralStore,
  watchers: readonly Watcher[],
): Task & Pick<Connected, "refresh"> {
  const interests = (): readonly Partial<Interest>[] => watchers.map((one) => one.interest());
  let subscribed = interests();
  let stop = new AbortController();
  const all = (kind: keyof Interest): string[] => [
    ...new Set(subscribed.flatMap((interest) => interest[kind] ?? [])),
  ];

  function route(key: string): void {
    for (const [index, { keys, prefixes = [], deletedUnder = [] }] of subscribed.entries())
      if (keys?.includes(key) || [...prefixes, ...deletedUnder].some((one) => key.startsWith(one)))
        watchers[index]?.changed(key);
  }

  return {
    name: "store changes",
    refresh() {
      if (!isDeepStrictEqual(subscribed, interests())) stop.abort();
    },
    async run(signal) {
      signal.addEventListener("abort", () => stop.abort(), { once: true });
      while (!signal.aborted) {
        [subscribed, stop] = [interests(), new AbortController()];
        const interest = {
          keys: all("keys"),
          prefixes: all("prefixes"),
          deletedUnder: all("deletedUnder"),
        };
        try {
          for await (const keys of subscribe(central, interest, stop.signal))
            if (keys.length === 0) watchers.forEach((watcher) => watcher.changed(undefined));
            else keys.forEach(route);
        } catch {
          // The control loop reports a store that is away, at the latest when its session ends.
        }
        await pause(RETRY, stop.signal);
        stop.abort();
      }
    },
  };
}
