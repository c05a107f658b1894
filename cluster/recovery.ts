// The first seconds of a cluster, and of a restored store. Running nodes must record the blocks that it lacks before any is free.

import { setTimeout as delay } from "node:timers/promises";
import { type Thresholds, USUAL_THRESHOLDS } from "#core/cluster/reclaim-rules.ts";
import { BrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { CentralStore } from "./central-store.ts";
import { Keys } from "./keys.ts";
import { awaitedWitness } from "./roll-call.ts";
import type { KeyChange, Store } from "./store.ts";

/** For a node's new connection and its registration. */
const REJOIN_SECONDS = 5;
const LOOK_EVERY: Millis = 200;
const MAX_LOOKS = 300;

/** However long its session is, a broker renews it this often. */
export const LONGEST_RENEWAL: Millis = (USUAL_THRESHOLDS.session / 3) * SECOND;

/**
 * A store that was replaced without a reset is noticed only at the node's next renewal. That comes after a third of a session, and
 * fails after another sixth. Running nodes still have the session of the lost cluster, so a shorter one does not shorten the wait.
 */
export const recoverySeconds = ({ session }: Pick<Thresholds, "session">): number =>
  Math.ceil(Math.max(session, USUAL_THRESHOLDS.session) / 2) + REJOIN_SECONDS;

/**
 * Part of the transaction that creates a cluster. The key expires by the store's own clock once the client is closed. An embedded
 * store has one process at a time, so no node can be running on it.
 */
export async function beginRecovery(
  { store, keys, servers, sessionMargin = 1 }: CentralStore,
  thresholds: Thresholds,
): Promise<readonly KeyChange[]> {
  if (servers.length === 0) return [];
  const seconds = recoverySeconds(thresholds);
  const session = await store.session(Math.ceil(seconds / sessionMargin));
  // A client that stays open would renew it for ever.
  setTimeout(() => void session.close().catch(() => undefined), seconds * SECOND).unref();
  return [{ key: keys.recovery, value: "{}", session }];
}

/** Why no free block may be handed out yet; undefined when one may. */
export async function recoveryOf(store: Store, keys: Keys): Promise<BrokerError | undefined> {
  const [[entry], witness] = await Promise.all([
    store.get([keys.recovery]),
    awaitedWitness({ store, keys }),
  ]);
  if (entry !== undefined)
    return new BrokerError(
      "not-ready",
      "the new cluster still waits for running nodes to restore their blocks",
      {
        hint: `try again; if cocoon-net cluster init has ended, delete ${keys.shown(keys.recovery)}`,
      },
    );
  if (witness === undefined) return undefined;
  return new BrokerError(
    "not-ready",
    `${witness} may know of blocks that the store has lost: it has not checked the store since a restore or a pause of reclaim`,
    {
      hint: `see its log, then try again; to go on without it: cocoon-net reclaim resume --without ${witness}`,
    },
  );
}

/** Resolves when free blocks may be handed out. */
export async function awaitRecovery(store: Store, keys: Keys): Promise<void> {
  for (let looks = 1; ; looks++) {
    const reason = await recoveryOf(store, keys);
    if (reason === undefined) return;
    if (looks === MAX_LOOKS) throw reason;
    await delay(LOOK_EVERY);
  }
}
