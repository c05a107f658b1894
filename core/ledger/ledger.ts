// The ledger in memory: every address that is not free, with the indexes by which decisions find it.

import type { Ip, Mac } from "#core/address/address.ts";
import { singlePrefix } from "#core/address/prefix.ts";
import { type Absence, NO_PORTS, type VmPorts } from "./absence.ts";
import { Expiry } from "./expiry.ts";
import { BridgeHolders } from "./holders.ts";
import type {
  ContainerLease,
  ContainerOwner,
  GuestLease,
  Lease,
  LeaseState,
  OwnerKey,
  Tombstone,
} from "./lease.ts";
import { LeaseIndex } from "./lease-index.ts";
import { Notes } from "./notes.ts";
import { type Offer, Offers } from "./offers.ts";
import { isProbe } from "./probe.ts";
import {
  type Affinity,
  type Change,
  type LedgerRecord,
  type RecordKey,
  ipOfKey,
  leaseKey,
  recordKey,
} from "./record.ts";
import type { Reservations } from "./reservations.ts";
import type { VmRecords } from "./vm-records.ts";
import { Space, type TakenPrefixes } from "#core/space/space.ts";
import type { Millis } from "#core/time.ts";
import { ALLOCATE, type Verdict } from "#core/holdings/verdict.ts";

/**
 * One address space for the whole node: an address is taken exactly when it has a record or an offer, whatever pool it is
 * of, so that overlapping pools cannot give it twice. Changed only by {@link apply} (durable records) and the offers.
 */
export class Ledger {
  readonly #leases = new LeaseIndex();
  readonly #notes = new Notes();
  /** The one space of all the node's pools. */
  readonly #space = new Space();
  readonly #expiry = new Expiry();
  readonly #probes = new Set<Ip>();
  readonly offers = new Offers((ip) => this.#leases.get(ip) ?? this.#settle(ip));
  readonly holders = new BridgeHolders((ip) => this.#leases.get(ip) ?? this.#settle(ip));
  readonly reservations: Omit<Reservations, "add" | "remove"> = this.#notes.reservations;
  readonly vms: Omit<VmRecords, "add" | "remove"> = this.#notes.vms;
  readonly names: Pick<LeaseIndex, "ofName" | "ofHostname" | "named"> = this.#leases;
  /** The node's verdict on an address. It is not stored. */
  readonly verdictOn: (ip: Ip) => Verdict;
  /** The broker sets this once it has a bridge. It is not stored. */
  ports: VmPorts = NO_PORTS;
  #sequence = 0;

  constructor(verdictOn: (ip: Ip) => Verdict = () => ALLOCATE) {
    this.verdictOn = verdictOn;
  }

  /** The address may belong to another node. Its lease stays, and no new one is made. */
  isWithheld(ip: Ip): boolean {
    return this.verdictOn(ip).code === "withheld";
  }

  /** Applies the changes in order and answers with those that undo them. */
  apply(changes: readonly Change[]): Change[] {
    const inverse: Change[] = [];
    for (const change of changes) {
      const key = change.op === "put" ? recordKey(change.record) : change.key;
      const before = this.#forget(key, change.op);
      inverse.push(before === undefined ? { op: "delete", key } : { op: "put", record: before });
      if (change.op === "put") this.#remember(key, change.record);
    }
    this.#expiry.trim(this.size, () => this.#records());
    return inverse.reverse();
  }

  /** Takes back what {@link apply} did, the latest first. The order of the cooling addresses is again what it was. */
  undo(inverses: readonly (readonly Change[])[]): void {
    for (const inverse of inverses.toReversed()) this.apply(inverse);
    this.#leases.sortCooling();
  }

  /** {@link apply} for what a store held, in the order in which it came about: nothing of it will be undone. */
  fill(records: readonly LedgerRecord[]): void {
    const taken: Ip[] = [];
    for (const record of records) {
      if (record.kind !== "lease") continue;
      const { lease } = record;
      if (this.isFree(lease.ip)) taken.push(lease.ip);
      else this.#forget(leaseKey(lease.ip), "put");
      this.#rememberLease(lease);
    }
    this.#space.takeAll(taken);
    for (const record of records) if (record.kind !== "lease") this.apply([{ op: "put", record }]);
  }

  /** The largest sequence number that any allocation of this node ever had. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Records of every kind, but for the facts that the ledger keeps about itself: 0 until somebody was served. */
  get size(): number {
    return this.#leases.size + this.#notes.size;
  }

  lease(ip: Ip): Lease | undefined {
    return this.#leases.get(ip);
  }

  /** All leases, in no order. */
  leases(): IterableIterator<Lease> {
    return this.#leases.all();
  }

  /** What a container's interface holds in this network, in range-set order. */
  heldByContainer(owner: ContainerOwner): readonly ContainerLease[] {
    return this.#leases.ofContainer(owner);
  }

  /** What a container's interface holds, whatever the network's name. */
  heldByInterface(containerId: string, ifname: string): readonly ContainerLease[] {
    return this.#leases.ofInterface(containerId, ifname);
  }

  /** The containers' leases that were given for this MAC. */
  containersOfMac(mac: Mac): readonly ContainerLease[] {
    return this.#leases.containersOfMac(mac);
  }

  heldByGuest(mac: Mac): readonly GuestLease[] {
    return this.#leases.ofGuest(mac);
  }

  /** Addresses that were found in use by this MAC. */
  foundWithMac(mac: Mac): readonly Lease[] {
    return this.#leases.foundWithMac(mac);
  }

  /** The leases of the Cocoon VM with this ID. */
  heldByVm(id: string): readonly Lease[] {
    return this.#leases.ofVm(id);
  }

  /** Cooling addresses that the guest held last. */
  cooledByGuest(mac: Mac): readonly Lease[] {
    return this.#leases.cooledGuest(mac);
  }

  /** Addresses that containers hold now under a sticky name. */
  stickyHolders(name: string): readonly ContainerLease[] {
    return this.#leases.stickyHolders(name);
  }

  /** Cooling addresses kept for a sticky name. */
  stickyFor(name: string): readonly Lease[] {
    return this.#leases.stickyFor(name);
  }

  /** Cooling addresses of all pools, oldest first. */
  cooling(): IterableIterator<Lease> {
    return this.#leases.cooling();
  }

  /** The guests' leases with this recorded absence, longest absent first. */
  absent(state: Absence["state"]): IterableIterator<GuestLease> {
    return this.#leases.absent(state);
  }

  countAbsent(state: Absence["state"]): number {
    return this.#leases.countAbsent(state);
  }

  quarantined(pool: string): IterableIterator<Lease> {
    return this.#leases.quarantined(pool);
  }

  count(pool: string, state: LeaseState): number {
    return state === "offered" ? this.offers.count(pool) : this.#leases.count(pool, state);
  }

  /** How many addresses are leased or offered to probes. They will be free again within seconds. */
  countProbes(): number {
    let count = this.#probes.size;
    for (const { ip, probe } of this.offers.all())
      if (probe === true && !this.#probes.has(ip)) count++;
    return count;
  }

  provisional(): IterableIterator<ContainerLease> {
    return this.#leases.provisional();
  }

  tombstone(key: OwnerKey): Tombstone | undefined {
    return this.#notes.tombstones.get(key);
  }

  /** Oldest first. */
  tombstones(): ReadonlyMap<OwnerKey, Tombstone> {
    return this.#notes.tombstones;
  }

  affinity(mac: Mac): Affinity | undefined {
    return this.#notes.affinities.get(mac);
  }

  /** Oldest first. */
  affinities(): ReadonlyMap<Mac, Affinity> {
    return this.#notes.affinities;
  }

  cursor(name: string): Ip | undefined {
    return this.#notes.cursor(name);
  }

  /** Holds an address for a guest and moves the cursor there, in memory only: the bind that follows makes it durable. */
  offerTo(offer: Offer, cursor: string): void {
    this.offers.hold(offer);
    this.#notes.moveCursor(cursor, offer.ip);
  }

  meta(name: string): string | undefined {
    return this.#notes.meta(name);
  }

  /** What is taken, for those who only ask. */
  get space(): TakenPrefixes {
    return this.#space;
  }

  offer(ip: Ip): Offer | undefined {
    return this.offers.get(ip);
  }

  /** Free: no lease record, offer, reservation or holder on the bridge. */
  isFree(ip: Ip): boolean {
    return (
      this.#leases.get(ip) === undefined &&
      this.offers.get(ip) === undefined &&
      !this.holders.has(ip) &&
      this.reservations.at(ip) === undefined
    );
  }

  /** The earliest moment at which a lease or tombstone may end; some other change may have overtaken it. */
  nextDeadline(): Millis | undefined {
    return this.#expiry.next();
  }

  /** Records whose time is over at `now`, at most `limit`: they stay due until they are changed. */
  due(now: Millis, limit: number): readonly LedgerRecord[] {
    return this.#expiry.due(now, limit, (key) => this.#find(key));
  }

  #find(key: RecordKey): LedgerRecord | undefined {
    const ip = ipOfKey(key);
    if (ip === undefined) return this.#notes.get(key);
    const lease = this.#leases.get(ip);
    return lease === undefined ? undefined : { kind: "lease", lease };
  }

  #remember(key: RecordKey, record: LedgerRecord): void {
    if (record.kind === "lease") {
      this.#rememberLease(record.lease);
      if (this.offer(record.lease.ip) === undefined)
        this.#space.take(singlePrefix(record.lease.ip));
      return;
    }
    this.#notes.add(key, record);
    if (record.kind === "reservation") this.#settle(record.reservation.ip);
    if (record.kind === "tombstone") this.#expiry.add(key, record.tombstone.until);
    if (record.kind === "meta" && record.meta.name === "sequence")
      this.#sequence = Math.max(this.#sequence, Number(record.meta.value));
  }

  /** All of it but its address among those that are taken. */
  #rememberLease(lease: Lease): void {
    this.#leases.add(lease);
    if (isProbe(lease)) this.#probes.add(lease.ip);
    if (lease.until !== undefined) this.#expiry.add(leaseKey(lease.ip), lease.until);
    this.#sequence = Math.max(this.#sequence, lease.sequence);
  }

  /** Answers with the record that was under the key. What is put in its place is of the same address, which stays taken. */
  #forget(key: RecordKey, op: Change["op"]): LedgerRecord | undefined {
    const record = this.#find(key);
    if (record?.kind === "lease") {
      this.#leases.remove(record.lease);
      this.#probes.delete(record.lease.ip);
      if (op === "delete") this.#settle(record.lease.ip);
    } else if (record !== undefined) this.#notes.remove(key, record);
    if (record?.kind === "reservation") this.#settle(record.reservation.ip);
    return record;
  }

  /** Invariant: an address is taken in the space exactly when it is not free. */
  #settle(ip: Ip): void {
    if (this.isFree(ip)) this.#space.release(singlePrefix(ip));
    else this.#space.take(singlePrefix(ip));
  }

  *#records(): IterableIterator<LedgerRecord> {
    for (const lease of this.#leases.all()) yield { kind: "lease", lease };
    yield* this.#notes.all();
  }
}
