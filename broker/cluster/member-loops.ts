// What a node runs on one connection to the store. The loops wake on changes, and a slow copy or cloud never delays the control loop.

import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { HOUR, MINUTE, type Millis, SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { addressTexts } from "#cluster/read-addresses.ts";
import type { Member } from "#cluster/registration.ts";
import type { StoreUsage } from "#cluster/store-usage.ts";
import { pause } from "#io/wait.ts";
import { MemberReconciler, type ReconcilerOptions } from "./member-reconciler.ts";
import type { Moves } from "#broker/moves/moves.ts";
import { sweepPage } from "./stale-records.ts";
import type { Connected, StoreLink } from "./store-link.ts";

/** Lease changes within this time share a write. */
const SETTLE: Millis = SECOND;
/** Changes of the node's own keys within this time share a pass. */
const SETTLE_KEYS: Millis = 100;
/** A busy node's statistics wait for a pass that is due within this time. */
const SOON: Millis = 5 * SECOND;
/** Between two reads when nothing has changed, on average. A field that is deleted in Redis by hand causes no event. */
const AUDIT: Millis = 5 * MINUTE;
/** Before each page of a sweep, for each block of the cluster, on average. So all nodes together read about one page in this time. */
const SWEEP_PACE: Millis = 3 * SECOND;
const SWEEP_AGAIN: Millis = 24 * HOUR;

export interface LoopOptions extends ReconcilerOptions {
  readonly moves: Pick<Moves, "look">;
  readonly storeLink: StoreLink;
  /** From 0 to 1. */
  readonly random: () => number;
  /** Receives how full the store is. */
  readonly usage?: (usage: StoreUsage | undefined) => void;
  /** The store answers, but does not tell how full it is. */
  readonly usageUnknown?: (error: BrokerError) => void;
}

export interface Loops {
  readonly tasks: readonly Task[];
  readonly reconcileSoon: () => void;
  readonly copySoon: () => void;
}

export function createLoops(
  central: CentralStore,
  reconciler: MemberReconciler,
  options: LoopOptions,
): Loops {
  const { keys } = central;
  const audit = (): Millis => AUDIT * (0.5 + options.random());
  // Without a subscription of its own, a backend is polled all the time anyway.
  const rest = (): Millis => (central.subscribe === undefined ? MINUTE / 4 : audit());
  const [pass, moves] = [createSchedule(rest), createSchedule(rest)];
  const localState = (): string => JSON.stringify([options.about(), reconciler.watched(keys)]);
  /** The local state when the last pass began. */
  let reconciled = "";
  /** The registration for which the store's records were read; undefined where some may be lost. */
  let copied: Member | undefined;

  const reconcileSoon = (): void => {
    pass.request();
    control.touch();
  };
  const moveSoon = (): void => {
    moves.request();
    mover.touch();
  };
  const recopy = (): void => {
    copied = undefined;
    moveSoon();
    copy.touch();
    sweep.touch();
  };

  // A lease's copy must not reach the store after its address has left.
  const exclusively = oneAtATime();
  const asMember = (work: () => Promise<Millis>): Promise<Millis> =>
    exclusively(work).catch((thrown: unknown) => {
      if (toBrokerError(thrown).code !== "stale-call") throw thrown;
      moves.request();
      reconcileSoon();
      return SETTLE;
    });

  const control: Keeper = createKeeper({
    name: "membership",
    settle: SETTLE_KEYS,
    async look() {
      const before = reconciler.joined;
      // Keeps the time of the last renewal on disk. The promise itself stays as it is.
      if (before !== undefined) await options.selfFence.promise(0);
      const due = await pass.runIfDue(async () => {
        reconciled = localState();
        const next = await reconciler.reconcile(central);
        // A restored store may hold this node's keys unchanged. The node must reconnect before a VM needs a write.
        if (reconciler.joined !== undefined) await central.requireIntact?.();
        return next;
      });
      if (reconciler.joined !== before) {
        recopy();
        link.resume();
      }
      link.refresh();
      return due;
    },
  });

  const copy: Keeper = createKeeper({
    name: "store copy",
    settle: SETTLE,
    async look() {
      if (reconciler.joined === undefined) return undefined;
      const { member } = reconciler.joined;
      if (copied !== member) {
        options.mirror.restart();
        copied = member;
      }
      if (!pass.isDueWithin(SOON) && reconciled !== localState()) reconcileSoon();
      return asMember(() => options.mirror.flush(central, member).then(() => MINUTE));
    },
  });

  // A VM waits for its address, so this loop does not gather changes.
  const mover: Keeper = createKeeper({
    name: "moves",
    async look() {
      const member = reconciler.joined?.member;
      if (member === undefined) return undefined;
      const look = () => options.moves.look(central, member).finally(() => copy.touch());
      return asMember(() => moves.runIfDue(look));
    },
  });

  const sweep = createSweep(central, reconciler, options.random);

  const link: Connected = options.storeLink.connect(central, [
    {
      interest: () => ({ keys: reconciler.watched(keys), prefixes: [keys.disputes(options.node)] }),
      changed: reconcileSoon,
    },
    {
      interest: () => ({ keys: [keys.rollback, keys.question], prefixes: [keys.moves()] }),
      changed: moveSoon,
    },
    {
      interest() {
        const { subnet, further } = reconciler.holdings();
        const texts = [subnet, ...further].flatMap(addressTexts);
        return { deletedUnder: [...new Set(texts)].map((text) => keys.pool() + text) };
      },
      changed(key) {
        if (key === undefined) return recopy();
        const ip = keys.addressIn(key);
        if (ip !== undefined && options.mirror.expects(ip)) recopy();
      },
    },
  ]);

  const usage = createKeeper({
    name: "store usage",
    async look() {
      // A store that does not answer is reported by the control loop.
      await central.usage?.().then(options.usage, (thrown: unknown) => {
        const error = toBrokerError(thrown);
        if (error.code === "unsupported") options.usageUnknown?.(error);
      });
      return audit();
    },
  });
  return {
    reconcileSoon,
    copySoon: () => copy.touch(),
    tasks: [control, copy, mover, sweep, usage, ...link.tasks],
  };
}

/** After each touch, reads all lease records once, slowly. Records outside every block can be found in no other way. */
function createSweep(
  central: CentralStore,
  reconciler: MemberReconciler,
  random: () => number,
): Keeper {
  return createKeeper({
    name: "stale records",
    first: SWEEP_AGAIN,
    period: SWEEP_AGAIN,
    // The control loop reports a failing store, and the keeper tries again.
    trouble: () => undefined,
    async look(signal) {
      let after: string | undefined;
      do {
        const blocks = reconciler.joined?.member.clusterBlocks ?? 0;
        await pause(blocks * SWEEP_PACE * 2 * random(), signal);
        const member = reconciler.joined?.member;
        if (member === undefined || signal.aborted) return;
        after = await sweepPage(central, member, reconciler.holdings(), after);
      } while (after !== undefined);
    },
  });
}

/** Work that reads the store, inside a loop that also wakes for local reasons. */
interface Schedule {
  request(): void;
  isDueWithin(time: Millis): boolean;
  /** `work` returns when it is due again, if it is. Resolves with the time until the loop's next look. */
  runIfDue(work: () => Promise<Millis | undefined>): Promise<Millis>;
}

function createSchedule(rest: () => Millis): Schedule {
  let dueAt = 0;
  return {
    request: () => void (dueAt = 0),
    isDueWithin: (time) => dueAt <= performance.now() + time,
    async runIfDue(work) {
      if (performance.now() >= dueAt) {
        dueAt = Infinity;
        const wait = (await work()) ?? rest();
        // A request may have come meanwhile.
        dueAt = Math.min(dueAt, performance.now() + wait);
      }
      return Math.max(0, Math.min(MINUTE, dueAt - performance.now()));
    },
  };
}
