// What a member knows about its right to allocate, kept in member.json.
// Where dead nodes' subnets go to others by themselves, a node that is cut off stops in
// time: nobody may get an address here that somebody else is about to have.

import { isDeepStrictEqual } from "node:util";
import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { coverWithin } from "#core/address/span.ts";
import { SECOND, type Millis } from "#core/time.ts";
import type { Clock } from "#core/ports.ts";
import type { Facts } from "#core/holdings/verdict.ts";
import {
  type KeptFence,
  type MemberFile,
  conflictOf,
  keepPromises,
  readMember,
} from "#state/member-file.ts";

/** The kept time is behind the true one by no more than this: a broker that starts anew is early by it, never late. */
const KEEP_EVERY = 60 * SECOND;
/** member.json has a size limit. */
const MAX_KEPT_BLOCKS = 64;

type Conflict = Facts["conflict"];

export interface SelfFenceOptions {
  readonly clock: Pick<Clock, "boottime">;
  readonly bootId: string;
  /** Where the promise outlives the process. */
  readonly memberFile: string;
  /** The withheld blocks are others now. */
  readonly onWithheld?: () => void;
}

export interface SelfFence {
  readonly facts: () => Facts;
  /**
   * The node is a member. `heard`: when the store heard of it last, on the clock of the time since boot. That counts, not when its session
   * ends: an etcd whose leader stood still ends living ones at once (etcd-io/etcd#15247).
   */
  joined(heard: () => Millis): void;
  /** Others are about to have its subnet. Holds until it is a member again: no process remembers it. */
  givenUp(reason: string): void;
  /**
   * The node's epoch is over. True where nothing of its subnet is its own any more, also after a restart: it has promised to make way, or
   * the subnet is not set aside for it.
   */
  lost(reason: string, isSetAside: boolean): Promise<boolean>;
  /** Another living machine holds some of its addresses, or no longer does. Holds over a restart. With `blocks`, only those stop. */
  conflict(reason: Conflict, blocks?: readonly Prefix[]): Promise<void>;
  /** The state folder may be an old copy, or has now been compared with the store. Holds over a restart. */
  restored(isRestored: boolean): Promise<void>;
  /** These addresses may have left since the state folder was written. They get no new holder until `restored(false)`. */
  doubt(addresses: readonly Prefix[]): void;
  /** Another node has these addresses too. They get no new holder, also after a restart. */
  contest(addresses: readonly Prefix[]): Promise<void>;
  /** An operator empties the node, or does not any more. */
  drain(isDrained: boolean): Promise<void>;
  /** Stops after so many seconds without the store, 0: never. Where the two differ the earlier one holds until {@link settled}. */
  promise(seconds: number): Promise<void>;
  /** The store says so too. */
  settled(seconds: number): Promise<void>;
}

export async function openSelfFence(options: SelfFenceOptions): Promise<SelfFence> {
  const { clock, bootId, memberFile } = options;
  const promised: Partial<MemberFile> = (await readMember(memberFile)) ?? {};
  const { fence: before } = promised;
  let seconds = before?.seconds ?? 0;
  // How long the machine was off, nobody knows: after a reboot the store must be heard of first.
  const known = before?.bootId === bootId ? before.certain : -Infinity;
  let certain = (): Millis => known;
  let kept = before;
  let lost: Facts["lost"] =
    promised.over === undefined ? undefined : { code: "replaced", why: promised.over };
  let { disputed = [] } = promised;
  let conflict = conflictOf(promised);
  let doubted: readonly Prefix[] = [];
  let contested: readonly Prefix[] = (promised.contested ?? []).flatMap(
    (block) => parsePrefix(block) ?? [],
  );
  let withheld: readonly Prefix[] = [];
  const withhold = (): void => {
    withheld = [...disputed.flatMap((block) => parsePrefix(block) ?? []), ...doubted, ...contested];
    options.onWithheld?.();
  };
  const doubt = (addresses: readonly Prefix[]): void => {
    if (addresses.length + doubted.length === 0) return;
    doubted = addresses;
    withhold();
  };
  withhold();
  let isDrained = promised.drained === true;
  let isRestored = promised.restored === true;

  async function keep(next: number): Promise<void> {
    const at = certain();
    const isFresh = kept?.bootId === bootId && at - kept.certain < KEEP_EVERY;
    if (next === (kept?.seconds ?? 0) && (next === 0 || isFresh)) return;
    const fence: KeptFence | undefined =
      next === 0 ? undefined : { seconds: next, bootId, certain: at };
    await keepPromises(memberFile, { fence });
    kept = fence;
  }

  return {
    facts: () => ({
      lost,
      conflict: disputed.length === 0 ? conflict : undefined,
      withheld,
      isRestored,
      isDrained,
      fencedAfter:
        seconds === 0 || clock.boottime() < certain() + seconds * SECOND ? undefined : seconds,
    }),
    joined(heard) {
      certain = heard;
      lost = undefined;
    },
    givenUp(reason) {
      lost ??= { code: "given-up", why: reason };
    },
    async lost(reason, isSetAside) {
      if (isSetAside && seconds === 0) return false;
      lost = { code: "replaced", why: reason };
      await keepPromises(memberFile, { over: reason });
      return true;
    },
    async conflict(reason, blocks = []) {
      const texts = blocks.map(formatPrefix);
      if (isDeepStrictEqual(reason, conflict) && texts.join() === disputed.join()) return;
      [conflict, disputed] = [reason, texts];
      withhold();
      await keepPromises(memberFile, { conflict: conflict?.why, disputed });
    },
    doubt,
    async contest(addresses) {
      if (isDeepStrictEqual(addresses, contested)) return;
      contested = addresses;
      withhold();
      const texts = coverWithin(addresses, MAX_KEPT_BLOCKS).map(formatPrefix);
      await keepPromises(memberFile, { contested: texts.length === 0 ? undefined : texts });
    },
    async restored(wanted) {
      if (!wanted) doubt([]);
      if (wanted === isRestored) return;
      isRestored = wanted;
      await keepPromises(memberFile, { restored: wanted || undefined });
    },
    async drain(wanted) {
      const isNew = wanted !== isDrained;
      isDrained = wanted;
      if (isNew) await keepPromises(memberFile, { drained: wanted });
    },
    async promise(wanted) {
      const stricter = Math.min(seconds || Infinity, wanted || Infinity);
      if (stricter === Infinity) return;
      seconds = stricter;
      await keep(stricter);
    },
    async settled(wanted) {
      await keep(wanted);
      seconds = wanted;
    },
  };
}
