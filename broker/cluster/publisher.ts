// Task: keeps some of the node's own keys in the store. It writes as a member, and again after each registration.

import { isDeepStrictEqual } from "node:util";
import { BrokerError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import { type Keeper, type KeeperOptions, createKeeper } from "#broker/keeper.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Member } from "#cluster/registration.ts";
import { settle } from "#cluster/settle.ts";
import type { Condition, KeyChange, Session } from "#cluster/store.ts";
import type { Joined } from "./joined.ts";

export interface Publication extends Omit<KeeperOptions, "look"> {
  /** The keys as they should be now. A key without a value should be absent. */
  keys(joined: Joined): Promise<readonly KeyChange[]>;
  /** For how many seconds the keys outlive the broker. Without it they stay. */
  lifetime?(central: CentralStore): Promise<number>;
  /** Whether the store has these keys already. Without it, the last write of this registration decides. */
  isStored?(keys: readonly KeyChange[], central: CentralStore): Promise<boolean>;
  /** The store has the last result of `keys`. Returns when they change by themselves. */
  published?(): Millis | undefined;
}

interface Written {
  readonly member: Member;
  readonly keys: readonly KeyChange[];
  /** Holds while the store has the last write. */
  readonly last: readonly Condition[];
}

export function createPublisher(
  publication: Publication,
  current: () => Joined | undefined,
): Keeper {
  let written: Written | undefined;
  /** Of keys with a lifetime. A broker that stops leaves it open, so that they outlive a restart. */
  let session: Session | undefined;

  async function closeSession(): Promise<void> {
    const before = session;
    session = undefined;
    // A session that cannot be closed expires.
    await before?.close().catch(() => undefined);
  }

  async function write({ central, member }: Joined, keys: readonly KeyChange[]): Promise<void> {
    const isEmpty = keys.every(({ value }) => value === undefined);
    if (publication.lifetime !== undefined) {
      // The keys of an earlier broker expire by themselves.
      if (isEmpty && session === undefined) return;
      if (!isEmpty && session?.ended.aborted !== false) {
        session = await central.store.session(await publication.lifetime(central));
        session.ended.addEventListener("abort", () => keeper.touch(), { once: true });
        written = undefined;
      }
    }
    if (await publication.isStored?.(keys, central)) return;
    const before = written?.member === member && !publication.isStored ? written : undefined;
    const changed = keys.filter((key, at) => !isDeepStrictEqual(before?.keys[at], key));
    if (changed.length === 0) return;
    const changes = changed.map((key) =>
      session && key.value !== undefined ? { ...key, session } : key,
    );
    // Keys that belong together must not mix with those of a restored store. After a failure, all are written.
    const unchanged = changed.length < keys.length ? (before?.last ?? []) : [];
    written = undefined;
    const outcome = await settle(central.store, [member.fence, ...unchanged], changes).catch(
      (thrown: unknown) => {
        // A restored store may not know the session.
        void closeSession();
        throw thrown;
      },
    );
    if (!outcome.made) throw new BrokerError("stale-call", "the node's session or keys changed");
    const last = changed.map(({ key, value }): Condition => {
      return { key, is: value === undefined ? "absent" : outcome.revision };
    });
    written = { member, keys, last };
    if (isEmpty) await closeSession();
  }

  const keeper = createKeeper({
    // The control loop reports a failing store, and the keeper tries again.
    trouble: () => undefined,
    ...publication,
    async look() {
      const joined = current();
      if (joined === undefined) return undefined;
      await write(joined, await publication.keys(joined));
      return publication.published?.();
    },
  });
  return keeper;
}
