// Task: keeps some of the node's own keys in the store. It writes as a member, and again after each registration.

import { isDeepStrictEqual } from "node:util";
import { BrokerError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import { type Keeper, type KeeperOptions, createKeeper } from "#broker/keeper.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Member } from "#cluster/registration.ts";
import { settle } from "#cluster/settle.ts";
import type { KeyChange, Session } from "#cluster/store.ts";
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

export function createPublisher(
  publication: Publication,
  current: () => Joined | undefined,
): Keeper {
  let written: { readonly member: Member; readonly keys: readonly KeyChange[] } | undefined;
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
    const isStored =
      (await publication.isStored?.(keys, central)) ??
      (written?.member === member && isDeepStrictEqual(written.keys, keys));
    if (isStored) return;
    const changes = keys.map((key) =>
      session && key.value !== undefined ? { ...key, session } : key,
    );
    written = undefined;
    const { made } = await settle(central.store, [member.fence], changes).catch(
      (thrown: unknown) => {
        // A restored store may not know the session.
        void closeSession();
        throw thrown;
      },
    );
    if (!made) throw new BrokerError("stale-call", "the node's session changed");
    written = { member, keys };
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
