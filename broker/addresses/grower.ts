// Task: the node takes more addresses when few are left, and gives back those that nobody uses. No ADD and no DHCP reply waits for it.

import { type FurtherBlock, nextGrowth } from "#core/cluster/growth.ts";
import { type BrokerError, toBrokerError } from "#core/errors.ts";
import type { GrowthEvent } from "#core/events.ts";
import { type Millis, MINUTE, SECOND, backoff } from "#core/time.ts";
import type { Pool } from "#core/address/range.ts";
import type { TakenPrefixes } from "#core/space/space.ts";
import { type Exclusively, oneAtATime } from "#core/one-at-a-time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { SuppliedBlock, Supply, Work } from "./supply.ts";

/** Pods come together: their leases share a look. */
const SETTLE = SECOND / 4;
/** After a cloud or a store that refused; doubled with each further failure. */
const [FIRST_REST, LONGEST_REST] = [5 * SECOND, 5 * MINUTE];
/** Runtimes come again sooner with a container that was refused. */
const DRY = 2 * MINUTE;
/** What comes every quarter of an hour finds its block, and costs no change in the cloud. */
const KEPT = 15 * MINUTE;

export interface GivenPool {
  readonly pool: Pool;
  readonly space: TakenPrefixes;
}

export interface GrowerOptions {
  /** Addresses that new holders can get. */
  readonly available: () => number;
  /** Whether there is nothing to take and nothing to give back. */
  readonly isIdle: () => boolean;
  /** Another one where what the node has must be looked at anew; undefined while nothing may be changed. */
  readonly supply: () => Supply | undefined;
  readonly openHands: () => Work["hands"] & Disposable;
  /** Addresses that are to stand ready; 0: the node does not grow. */
  readonly warm: () => number;
  /** Why the node gives nothing new away. */
  readonly closed: () => string | undefined;
  /** Never steps back. */
  readonly now: () => Millis;
  readonly tell: (event: GrowthEvent) => void;
  /** Why blocks cannot be had or given back; undefined when they can again. */
  readonly trouble: (error: BrokerError | undefined) => void;
}

export interface Grower extends Keeper {
  /** Somebody was refused an address. */
  exhausted(): void;
  /** Runs a change of the blocks between two looks. The next look finishes what it leaves halfway. */
  readonly exclusively: Exclusively;
}

export function createGrower(options: GrowerOptions): Grower {
  const { now, tell } = options;
  /** Of which every block was brought to where it was going. */
  let settled: Supply | undefined;
  let [failures, rests, refused] = [0, -Infinity, -Infinity];
  /** The blocks at the last look, and when each came or was last seen to give an address. */
  let seen: ReadonlyMap<string, { readonly taken: number; readonly at: Millis }> | undefined;

  async function look(signal: AbortSignal): Promise<Millis | void> {
    if (options.isIdle()) return;
    const supply = options.supply();
    if (supply === undefined) return SECOND;
    if (now() < rests) return rests - now();
    try {
      const isChanged = await step(supply, AbortSignal.any([signal, supply.ended]));
      if (failures > 0) options.trouble(undefined);
      failures = 0;
      return isChanged ? 0 : undefined;
    } catch (thrown) {
      if (signal.aborted || supply.ended.aborted) return SECOND;
      settled = undefined;
      options.trouble(toBrokerError(thrown));
      rests = now() + backoff(FIRST_REST, LONGEST_REST, failures++);
      return rests - now();
    }
  }

  function watched(blocks: readonly SuppliedBlock[]): readonly FurtherBlock[] {
    const before = seen;
    // What was there at the start has given nothing since, and nobody knows of the time before.
    const lastGiven = ({ name, taken }: SuppliedBlock): Millis => {
      if (before === undefined) return -Infinity;
      const last = before.get(name);
      return last === undefined || taken > last.taken ? now() : last.at;
    };
    const all = blocks.map((block) => ({ ...block, at: lastGiven(block) }));
    seen = new Map(all.map((block) => [block.name, block]));
    return all.map(({ name, size, taken, at }) => ({
      name,
      size,
      isUnused: taken === 0 && now() - at >= KEPT,
    }));
  }

  /** One change at a time; answers whether there was one. */
  async function step(supply: Supply, signal: AbortSignal): Promise<boolean> {
    using hands = options.openHands();
    const work = { hands, signal };
    if (settled !== supply) {
      await supply.resume(work);
      settled = supply;
    }
    const growth = nextGrowth(
      {
        free: options.available(),
        blocks: watched(supply.blocks()),
        isDry: now() - refused < DRY,
      },
      options.warm(),
    );
    if (growth === undefined) return false;
    if ("giveBack" in growth) {
      const blocks = await supply.giveBack(growth.giveBack, work);
      if (blocks.length > 0) tell({ event: "pool.shrunk", blocks });
      return true;
    }
    if (options.closed() !== undefined) return false;
    // Fewer may be possible than were refused.
    const blocks = await supply.take(failures > 0 ? 1 : growth.take, work);
    tell({ event: "pool.grown", blocks });
    return true;
  }

  const inTurn = oneAtATime();
  const keeper = createKeeper({
    name: "growth",
    period: MINUTE,
    settle: SETTLE,
    look: (signal) => inTurn(() => look(signal)),
  });
  return {
    ...keeper,
    exclusively: (work) => inTurn(() => work().finally(() => (settled = undefined))),
    exhausted() {
      refused = now();
      keeper.touch();
    },
  };
}
