// The addresses that the broker serves now. Only the owner (owner.ts) changes them; all others read `pool` and `file`.

import type { Ip } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import type { Pool, RangeSet } from "#core/address/range.ts";
import { hostAddress } from "#core/holdings/changes.ts";
import {
  type Holdings,
  blockAround,
  furtherPrefixes,
  isBeingRemoved,
  poolFrom,
} from "#core/holdings/holdings.ts";
import { commonRanges, isAllocatable, poolSize } from "#core/space/pool.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { type PoolChange, poolChanges } from "#state/pool-changes.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { editHoldings, holdingsOf } from "#state/pool-holdings.ts";

/** What a version of pool.json means while some addresses are leased. */
interface Plan {
  /** With the leased addresses that it has dropped. */
  readonly file: PoolFile;
  readonly dropped: readonly Ip[];
  /** The addresses that leave the pool when their leases end. */
  readonly leaving: readonly Ip[];
  readonly ranges: RangeSet;
}

/**
 * The pool has an address only if all of these hold:
 * - pool.json has it, or had it when its present lease began;
 * - the version that is being written has it too;
 * - the node was set up for it, and has had it ever since.
 */
export class ServedAddresses {
  /** Its ranges follow each change, so read them at each use. */
  readonly pool: Pool;
  /** The same object. */
  readonly #pool: { sets: Pool["sets"] };
  readonly #leases: () => Iterable<Lease>;
  readonly #listeners: ((changes: readonly PoolChange[]) => void)[] = [];
  #listed: PoolFile;
  #writing: PoolFile | undefined;
  #plan: Plan;
  #leaving: ReadonlySet<Ip> = new Set();
  /** What the last set-up has covered, and the running one. Undefined: the node is set up for all. */
  #ready: RangeSet | undefined;
  #covering: RangeSet | undefined;
  /** Counts the changes that need a set-up. */
  #version = 0;

  /** Until the first `take`, a draining block is whole, so that the ledger's recovery finds its holders. */
  constructor(file: PoolFile, leases: () => Iterable<Lease>) {
    const whole = poolFrom(holdingsOf(file));
    this.#leases = leases;
    this.#listed = file;
    this.#plan = { file, dropped: [], leaving: [], ranges: whole.sets.flat() };
    this.#pool = whole;
    this.pool = whole;
  }

  /** The newest pool.json. */
  get listed(): PoolFile {
    return this.#listed;
  }

  /** The same with {@link dropped}. The node is set up for this. */
  get file(): PoolFile {
    return this.#plan.file;
  }

  get holdings(): Holdings {
    return holdingsOf(this.file);
  }

  /** Leased addresses that pool.json no longer has. */
  get dropped(): readonly Ip[] {
    return this.#plan.dropped;
  }

  get isSetUp(): boolean {
    return this.#ready === undefined;
  }

  /** `changes` is empty where the node needs no set-up. */
  onChange(listener: (changes: readonly PoolChange[]) => void): void {
    this.#listeners.push(listener);
  }

  /** Stops allocating what this version lacks. Undefined: its write has failed. */
  expect(file: PoolFile | undefined): void {
    this.#writing = file && this.#withAddressesOf(file);
    this.#update();
  }

  /** This version is on disk. */
  take(file: PoolFile): void {
    this.#listed = this.#withAddressesOf(file);
    this.expect(undefined);
  }

  leasesChanged(ips: readonly Ip[]): void {
    if (ips.some((ip) => this.#leaving.has(ip))) this.#update();
  }

  /** Allocates what has arrived once `setUp` has succeeded. Only one call may run at a time. */
  async setUpWith(setUp: () => Promise<void>): Promise<void> {
    if (this.isSetUp) return;
    const version = this.#version;
    this.#covering = rangesOf(this.file);
    await setUp();
    this.#ready = version === this.#version ? undefined : this.#covering;
    this.#update();
  }

  /** Another subnet or gateway takes a restart. A prefix must not come into force before the setting that closes it. */
  #withAddressesOf(file: PoolFile): PoolFile {
    const { ips, blocks, away, extra, ipv6Prefix, ipv6DropInbound, ipv6AllowGaps } = file;
    return {
      ...this.#listed,
      ips,
      blocks,
      away,
      extra,
      ipv6Prefix,
      ipv6DropInbound,
      ipv6AllowGaps,
    };
  }

  #update(): void {
    const before = this.file;
    const leased = Iterator.from(this.#leases())
      .filter(({ state, pool }) => state === "leased" && pool === this.pool.name)
      .map(({ ip }) => ip)
      .toArray();
    const next = this.#writing && planOf(before, this.#writing, leased);
    this.#plan = planOf(before, this.#listed, leased);
    this.#leaving = new Set([...this.#plan.leaving, ...(next?.leaving ?? [])]);
    const changes = poolChanges(before, this.file);
    if (changes.length > 0) {
      this.#version++;
      this.#ready = limitTo(this.#ready ?? rangesOf(before), rangesOf(this.file));
      this.#covering &&= limitTo(this.#covering, rangesOf(this.file));
    }
    this.#pool.sets = [limitTo(limitTo(this.#plan.ranges, this.#ready), next?.ranges)];
    for (const listener of this.#listeners) listener(changes);
  }
}

function planOf(served: PoolFile, listed: PoolFile, leased: readonly Ip[]): Plan {
  const [before, now] = [rangesOf(served), rangesOf(listed)];
  const dropped = leased.filter((ip) => !isAllocatable(now, ip) && isAllocatable(before, ip));
  const keep = (holdings: Holdings, ip: Ip): Holdings =>
    hostAddress(holdings, ip, blockAround(holdingsOf(served), ip) ?? holdings.first);
  const file = editHoldings((holdings) => dropped.reduce(keep, holdings))(listed);
  const blocks = furtherPrefixes(holdingsOf(file), isBeingRemoved);
  if (blocks.length === 0) return { file, dropped, leaving: dropped, ranges: rangesOf(file) };
  const draining = leased.filter((ip) => blocks.some((block) => containsIp(block, ip)));
  const ranges = poolFrom(holdingsOf(file), draining).sets.flat();
  return { file, dropped, leaving: [...dropped, ...draining], ranges };
}

const rangesOfFile = new WeakMap<PoolFile, RangeSet>();

function rangesOf(file: PoolFile): RangeSet {
  const ranges = rangesOfFile.get(file) ?? poolFrom(holdingsOf(file)).sets.flat();
  rangesOfFile.set(file, ranges);
  return ranges;
}

/** Keeps the order of `ranges` where the limit removes nothing: blocks are used up in that order. */
function limitTo(ranges: RangeSet, limit: RangeSet | undefined): RangeSet {
  const common = limit === undefined ? ranges : commonRanges(limit, ranges);
  return poolSize(common) === poolSize(ranges) ? ranges : common;
}
