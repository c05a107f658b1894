// Pools, claims and allocations in a central store.

import type { CentralStore } from "#cluster/central-store.ts";
import type { BrokerError } from "#core/errors.ts";
import { clusterBlockIn } from "#core/ipam/cluster-claims.ts";
import type { Clock } from "#core/ports.ts";
import type { Finding } from "#core/problems/finding.ts";
import type { Answer, Changes, Item, Objects, Version } from "#serve/objects.ts";
import { checkBooks } from "./check-books.ts";
import { Follower } from "./follower.ts";
import { Housekeeper } from "./housekeeper.ts";
import type { Task } from "./plan-task.ts";
import { Writer } from "./writer.ts";

export interface BooksSurroundings {
  readonly clock: Pick<Clock, "now">;
  /** Told of what goes wrong behind the books, and of entries that make no sense. */
  readonly trouble: (error: BrokerError) => void;
  /** Hears of what was done without anybody's request: claims that ended, and those that got their pool at last. */
  readonly done?: (task: Task, answer: Answer) => void;
}

export interface OpenedBooks extends Objects {
  /** Whether the books agree with themselves; changes nothing. */
  check(): Promise<readonly Finding[]>;
}

/** Resolves once everything is read. The store stays the caller's to close, after the books. */
export async function openBooks(
  central: CentralStore,
  { clock, trouble, done }: BooksSurroundings,
): Promise<OpenedBooks> {
  const follower = await Follower.open(central, trouble);
  const writer = new Writer(central, follower, clock);

  async function* watch(from: Version, signal: AbortSignal): AsyncGenerator<Changes, void> {
    if (from > follower.view.version) await follower.fresh();
    if (from > follower.view.version) yield "expired";
    else yield* follower.view.feed.watch(from, signal);
  }

  const objects: Omit<Objects, typeof Symbol.asyncDispose> = {
    fresh: () => follower.fresh(),
    find: (identity) => follower.view.shelf(identity.kind).find(identity),
    list: (kind) => ({
      items: follower.view.shelf(kind).all(),
      version: follower.view.version,
    }),
    watch,
    submit: (request) => writer.submit(request),
  };
  const submit = async (task: Task): Promise<Answer> => {
    const answer = await writer.submit(task);
    done?.(task, answer);
    return answer;
  };
  const overlapsCluster = (item: Item): boolean =>
    (item.kind === "allocations" || item.kind === "pools") &&
    clusterBlockIn(follower.view.books, item) !== undefined;
  const housekeeper = new Housekeeper({ objects, submit, overlapsCluster, clock, trouble });
  return {
    ...objects,
    async check() {
      await follower.fresh();
      return checkBooks(follower.view);
    },
    async [Symbol.asyncDispose]() {
      await housekeeper[Symbol.asyncDispose]();
      await writer[Symbol.asyncDispose]();
      await follower[Symbol.asyncDispose]();
    },
  };
}
