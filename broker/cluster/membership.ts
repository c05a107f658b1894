// Task: runs the membership control loop and the store copy of the leases, over any number of connections. No request waits for it.

import type { Feature } from "#core/cluster/move.ts";
import { BrokerError, asError, inWords, toBrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { type Task, runTasks } from "#broker/task.ts";
import type { Moves } from "#broker/moves/moves.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { closeOnStop } from "#cluster/close-on-stop.ts";
import { pause } from "#io/wait.ts";
import { type LoopOptions, type Loops, createLoops } from "./member-loops.ts";
import type { Joined } from "./joined.ts";
import { MemberReconciler } from "./member-reconciler.ts";
import { nameHold } from "./name-hold.ts";
import { type PeerFeedOptions, feedPeers } from "./peer-feed.ts";

/** The least and the random part of the wait for a new connection. It is short, because a new cluster waits only seconds for us. */
const RECONNECT: readonly [Millis, Millis] = [SECOND / 4, SECOND];
/** The same where the store keeps refusing. */
const BACK_OFF: readonly [Millis, Millis] = [5 * SECOND, 15 * SECOND];
/** A connection that lasted so long was accepted, so its failure is no repeat of the one before. */
const ACCEPTED: Millis = 5 * SECOND;

/** `before`: the failure that ended the previous connection. `lasted`: how long this one was in use. */
export const reconnectWait = (
  { code, message }: BrokerError,
  before: BrokerError | undefined,
  lasted: Millis,
): readonly [least: Millis, random: Millis] =>
  code !== "store-unavailable" && message === before?.message && lasted < ACCEPTED
    ? BACK_OFF
    : RECONNECT;

export interface MembershipOptions extends LoopOptions {
  readonly moves: LoopOptions["moves"] & Partial<Pick<Moves, "noteBlocks">>;
  /** Opened when the task runs: a node with a store that is away starts like any other. */
  readonly open: () => Promise<CentralStore>;
  /** Absent where a cloud routes the blocks. */
  readonly peers?: PeerFeedOptions | undefined;
  /** False in a cloud, where a recreated instance takes its name at once. */
  readonly holdsName?: boolean;
  /** The setting `follow`. */
  readonly follows?: boolean;
}

/** What the node is in its cluster now, or why it is no member. */
export type Standing = { readonly epoch: number } | { readonly reason: string };

export interface Membership extends Task {
  standing(): Standing;
  /** While it is a member: what it is, and its way to the store. */
  joined(): Joined | undefined;
  /** A lease changed. */
  touch(): void;
  /** An address of the host changed. */
  addressesChanged(): void;
}

export function createMembership(options: MembershipOptions): Membership {
  let loops: Loops | undefined;
  let reason = "it has not registered yet";
  let reported = "";
  const trouble = (error: BrokerError | undefined): void => {
    reason =
      error === undefined
        ? "its session in the store has ended; it registers again"
        : inWords(error);
    if ((error?.message ?? "") === reported) return;
    reported = error?.message ?? "";
    options.trouble(error);
  };
  const features: Feature[] = ["checked-moves", "vm-records", "policies"];
  if (options.peers !== undefined) features.push("routed-moves", "lost-blocks", "answers");
  if (options.follows === false) features.push("no-follow");
  const reconciler = new MemberReconciler({ ...options, features, trouble }, () =>
    loops?.reconcileSoon(),
  );
  const joined = (): Joined | undefined =>
    reconciler.joined?.ended.aborted === false ? reconciler.joined : undefined;
  const { storeLink } = options;
  if (options.holdsName === true) storeLink.publish(nameHold(options));
  const epochNow = (): number | undefined => reconciler.joined?.member.epoch;
  const peers =
    options.peers && feedPeers(storeLink, epochNow, options.peers, options.moves.noteBlocks);

  async function connect(signal: AbortSignal): Promise<void> {
    const central = await options.open();
    await using _store = central.store;
    using _limit = closeOnStop(central.store, signal);
    loops = createLoops(central, reconciler, options);
    let keepsSession = false;
    try {
      await runTasks(loops.tasks, signal);
    } catch (thrown) {
      // The store may have been restored. It must show this node as running until the node has registered again.
      keepsSession = toBrokerError(asError(thrown).cause).code === "store-refused";
      throw asError(thrown).cause;
    } finally {
      // A session that cannot be closed expires.
      await reconciler.leave(keepsSession).catch(() => undefined);
    }
  }

  return {
    name: "cluster",
    joined,
    standing() {
      const epoch = joined()?.member.epoch;
      return epoch === undefined ? { reason } : { epoch };
    },
    touch: () => loops?.copySoon(),
    addressesChanged: () => peers?.touch(),
    async run(signal) {
      let before: BrokerError | undefined;
      while (!signal.aborted && reconciler.final === undefined) {
        const begun = performance.now();
        const error = await connect(signal).then(() => undefined, toBrokerError);
        if (error === undefined || signal.aborted || reconciler.final !== undefined) continue;
        trouble(error);
        // The store was emptied, and answers. The next connection waits for the cluster.
        if (error.code === "no-pool") continue;
        const [least, more] = reconnectWait(error, before, performance.now() - begun);
        before = error;
        await pause(least + options.random() * more, signal);
      }
      if (reconciler.final === undefined) return;
      const { error, endsBroker } = reconciler.final;
      trouble(error);
      if (endsBroker) throw error;
      options.conflict?.(error);
    },
  };
}
