// Task: deletes an address's conntrack entries before the address gets a new holder.
//
// An entry keeps its NAT mapping while packets use it, so a remote sender would reach the new holder. One pass walks the host's
// whole table. Entries therefore go in the background shortly before the cool-down ends. Until then the holder may return to
// its flows. Only an allocation of an address that is not clean yet waits for a pass, before its commit: a crash cannot skip it.
// A pool that reuses the leases of gone VMs cleans the next ones together, before their leases end.

import type { Ip } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { coolingIn, reusableIn } from "#core/decide/capacity.ts";
import type { DeleteFlows, Flow } from "#core/flow.ts";
import { hasPort } from "#core/ledger/absence.ts";
import { type Holding, isSameHolder, wasInUse } from "#core/ledger/same-holder.ts";
import { type Lease, isOfGuest } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, ipOfKey } from "#core/ledger/record.ts";
import type { Stranger } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { asError } from "#core/errors.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";

/** Between two background passes. */
const PERIOD = 5 * SECOND;
/** An address is cleaned when its cool-down ends within this time. */
const LEAD_TIME = 2 * PERIOD;
/** In a full pool, this many of the next addresses share one pass. */
const MAX_AHEAD = 256;
/** VMs that arrive within this time share a pass, and have read their new gateway's MAC by then. */
const SETTLE: Millis = 100;
const TCP = 6;

/** For each decision of a commit, the changes that would undo it. */
type Inverses = readonly (readonly Change[])[];

export interface StaleFlowsOptions {
  readonly ledger: Ledger;
  readonly pool: Pool;
  readonly deleteFlows: DeleteFlows;
  /** Addresses that other programs use on this host. Their flows stay. */
  readonly strangers: () => readonly Stranger[];
  readonly now: () => Millis;
  readonly trouble: ReportTrouble;
}

export class StaleFlows implements Task {
  readonly name = "stale flows";
  readonly #options: StaleFlowsOptions;
  readonly #keeper: Keeper;
  /** The last holder of each address that is not leased and may still have flows. */
  readonly #stale = new Map<Ip, Holding>();
  /** The leased addresses whose VM is gone and whose flows are deleted, each with the {@link #departure} of that time. */
  readonly #cleaned = new Map<Ip, string>();
  /** The addresses of each running background pass. */
  readonly #running = new Set<Set<Ip>>();
  /** See {@link restartFlows}. */
  readonly #arrived = new Set<Ip>();
  /** Until the first pass, any free address may have flows from before this process. */
  #isFirstPassDone = false;
  /** Allocations do not wait for a kernel that refuses. The task keeps trying, and `status` warns. */
  #isFailing = false;
  #isLoaded = false;

  constructor(options: StaleFlowsOptions) {
    this.#options = options;
    this.#keeper = createKeeper({
      name: this.name,
      settle: SETTLE,
      ...whileItLasts(options.trouble, "conntrack"),
      look: () => this.#cleanDue(),
    });
  }

  /** Call it after the ledger's recovery. Earlier commits only record addresses that are in use already. */
  load(): void {
    const { ledger } = this.#options;
    for (const lease of ledger.leases())
      if (lease.state !== "leased" && lease.owner !== undefined) this.#stale.set(lease.ip, lease);
    for (const { ip, lastUser } of ledger.reservations.all())
      if (ledger.lease(ip) === undefined) this.#stale.set(ip, { lastUser });
    this.#isLoaded = true;
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#keeper.run(signal);
  }

  /** Call it when a commit's changes are in the ledger but not on disk. Undefined: there is nothing to wait for. Never rejects. */
  beforeCommit(inverses: Inverses): Promise<void> | undefined {
    if (!this.#isLoaded) return undefined;
    const needed = new Set<Ip>();
    let isShort = false;
    for (const [ip, before] of leasesBefore(inverses)) {
      const lease = this.#options.ledger.lease(ip);
      if (!this.#isCleaned(before)) this.#cleaned.delete(ip);
      if (lease?.state !== "leased") continue;
      for (const targets of this.#running) targets.delete(ip);
      if (this.#hasOthersFlows(lease, before)) needed.add(ip);
      isShort ||=
        (before?.state === "cooling" || this.#cleaned.has(ip)) &&
        before !== undefined &&
        !isSameHolder(before, lease);
    }
    if (this.#isFailing) return undefined;
    const failed = (thrown: unknown): void => this.#failed(thrown);
    const ahead = isShort ? this.#next(needed.size > 0) : [];
    if (needed.size > 0) return this.#clean(ahead, (ip) => needed.has(ip)).catch(failed);
    if (ahead.length > 0) this.#clean(ahead).catch(failed);
    return undefined;
  }

  afterCommit(inverses: Inverses): void {
    if (!this.#isLoaded) return;
    const wasIdle = this.#stale.size === 0;
    for (const [ip, before] of leasesBefore(inverses)) {
      if (this.#options.ledger.lease(ip)?.state === "leased") this.#stale.delete(ip);
      else if (before?.state === "leased" && !this.#cleaned.delete(ip)) this.#stale.set(ip, before);
    }
    if (wasIdle && this.#stale.size > 0) this.#keeper.touch();
  }

  /**
   * Call it when a migrated VM has been sent its gateway's new MAC. The bridge flooded its frames to the old MAC, so conntrack
   * recorded those flows without NAT. They would stay untranslated for as long as they send.
   */
  restartFlows(ip: Ip): void {
    this.#arrived.add(ip);
    this.#keeper.touch();
  }

  #hasOthersFlows(lease: Lease, before: Lease | undefined): boolean {
    if (before?.state === "leased")
      return (
        before.sequence !== lease.sequence &&
        !this.#cleaned.has(lease.ip) &&
        !wasInUse(lease, before) &&
        !isSameHolder(before, lease)
      );
    if (wasInUse(lease)) return false;
    const last = this.#stale.get(lease.ip);
    return last === undefined ? !this.#isFirstPassDone : !isSameHolder(last, lease);
  }

  /** Changes when the lease's VM returns, and when it leaves again. Undefined unless the VM is gone. */
  #departure(lease: Lease | undefined): string | undefined {
    const { ports } = this.#options.ledger;
    if (lease === undefined || !isOfGuest(lease) || hasPort(ports, lease.mac)) return undefined;
    return `${lease.sequence} ${ports.placement(lease.mac)?.departedAt}`;
  }

  #isCleaned(lease: Lease | undefined): boolean {
    const departure = lease && this.#cleaned.get(lease.ip);
    return departure !== undefined && departure === this.#departure(lease);
  }

  /** A full pool reuses cooling addresses, and then the leases of gone VMs. */
  #next(isPassDue: boolean): readonly Ip[] {
    if (!isPassDue && this.#running.size > 0) return [];
    const { ledger, pool } = this.#options;
    const cooling = Iterator.from(ledger.cooling())
      .take(2 * MAX_AHEAD)
      .filter(({ ip, sticky }) => sticky === undefined && ledger.reservations.at(ip) === undefined)
      .toArray();
    const next = olderHalf(cooling, isPassDue, ({ ip }) => this.#stale.has(ip));
    // Listing the gone VMs costs more than an allocation, so it waits until few of them are clean.
    const quarter = Math.min(2 * MAX_AHEAD, ledger.countAbsent("gone")) >> 2;
    if (!isPassDue && this.#cleaned.size > quarter) return next;
    const gone = pool.sets
      .filter((set) => coolingIn(ledger, set).next().done === true)
      .flatMap((set) => [...reusableIn(ledger, set).take(2 * MAX_AHEAD)]);
    return [...next, ...olderHalf(gone, isPassDue, (lease) => !this.#isCleaned(lease))];
  }

  /** A reserved address keeps its flows until another holder takes it. */
  async #cleanDue(): Promise<Millis | undefined> {
    const { ledger, pool, now } = this.#options;
    const soon = now() + LEAD_TIME;
    const due = [...this.#stale.keys()].filter((ip) => {
      const lease = ledger.lease(ip);
      if (ledger.reservations.at(ip) !== undefined) return false;
      return lease === undefined || (lease.state !== "leased" && lease.until <= soon);
    });
    const isUnused = (ip: Ip): boolean =>
      ledger.lease(ip) === undefined &&
      ledger.reservations.at(ip) === undefined &&
      isOfPool(pool, ip);
    const arrived = new Set(this.#arrived);
    this.#arrived.clear();
    try {
      if (arrived.size > 0)
        await this.#options.deleteFlows(
          (flow) => arrived.has(flow.original.source) && mayLackNat(flow),
        );
      if (!this.#isFirstPassDone) await this.#clean(due, isUnused);
      else if (due.length > 0) await this.#clean(due);
    } catch (thrown) {
      this.#isFailing = true;
      throw thrown;
    }
    this.#isFirstPassDone = true;
    this.#isFailing = false;
    return this.#stale.size > 0 ? PERIOD : undefined;
  }

  /** One pass. An address of `idle` is spared from the moment it gets a holder, or its gone VM returns. */
  async #clean(idle: readonly Ip[], isAlsoDue: (ip: Ip) => boolean = () => false): Promise<void> {
    const { ledger } = this.#options;
    const targets = new Set(idle);
    const departures = new Map(idle.map((ip) => [ip, this.#departure(ledger.lease(ip))]));
    const isIdle = (ip: Ip): boolean =>
      targets.has(ip) && departures.get(ip) === this.#departure(ledger.lease(ip));
    const foreign = new Set(this.#options.strangers().map(({ ip }) => ip));
    const isDue = (ip: Ip): boolean => (isIdle(ip) || isAlsoDue(ip)) && !foreign.has(ip);
    this.#running.add(targets);
    try {
      await this.#options.deleteFlows(
        ({ original, reply }) =>
          isDue(original.source) ||
          isDue(reply.source) ||
          (original.destination !== reply.source && isDue(original.destination)) ||
          (reply.destination !== original.source && isDue(reply.destination)),
      );
    } finally {
      this.#running.delete(targets);
    }
    for (const [ip, departure] of departures) {
      if (!isIdle(ip)) continue;
      if (departure === undefined) this.#stale.delete(ip);
      else this.#cleaned.set(ip, departure);
    }
  }

  /** The task repeats the first pass, and reports if that fails too. */
  #failed(thrown: unknown): void {
    this.#options.trouble({ kind: "conntrack" }, asError(thrown));
    this.#isFirstPassDone = false;
    this.#keeper.touch();
  }
}

/** The leases are reused in this order. The older half is cleaned together, once the next ones need it or a pass runs anyway. */
function olderHalf(
  leases: readonly Lease[],
  isPassDue: boolean,
  hasFlows: (lease: Lease) => boolean,
): readonly Ip[] {
  const isDue = isPassDue || leases.slice(0, leases.length >> 2).some(hasFlows);
  const due = isDue ? leases.slice(0, leases.length >> 1).filter(hasFlows) : [];
  return due.map(({ ip }) => ip);
}

/** A TCP connection that works would not survive a change of its source address. */
const mayLackNat = ({ original, reply, replied }: Flow): boolean =>
  reply.destination === original.source &&
  reply.source === original.destination &&
  (original.protocol !== TCP || replied === false);

/** The record that each changed address had before the commit. */
function leasesBefore(inverses: Inverses): ReadonlyMap<Ip, Lease | undefined> {
  const before = new Map<Ip, Lease | undefined>();
  for (const inverse of inverses.toReversed())
    for (const change of inverse) {
      const lease =
        change.op === "put" && change.record.kind === "lease" ? change.record.lease : undefined;
      const ip = change.op === "delete" ? ipOfKey(change.key) : lease?.ip;
      if (ip !== undefined) before.set(ip, lease);
    }
  return before;
}
