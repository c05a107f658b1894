// Leases by address, holder, MAC, sticky name and state, kept together so that they cannot disagree.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Absence } from "./absence.ts";
import {
  type ContainerLease,
  type ContainerOwner,
  type GuestLease,
  type Lease,
  type LeaseState,
  isOfContainer,
  isOfGuest,
} from "./lease.ts";
import { LeaseGroups } from "./lease-groups.ts";
import { isFloating } from "./static-lease.ts";
import { vmNameOf } from "./vm.ts";

const byAbsence = (one: GuestLease, other: GuestLease): number =>
  (one.absence?.since ?? 0) - (other.absence?.since ?? 0) || one.sequence - other.sequence;

/** Every index costs memory for each of up to 65,536 leases: the keys are texts that the leases hold anyway. */
export class LeaseIndex {
  readonly #byIp = new Map<Ip, Lease>();
  /** By container ID: a container has few interfaces, which are looked through. */
  readonly #containers = new LeaseGroups<string, ContainerLease>();
  readonly #containersOfMac = new LeaseGroups<Mac, ContainerLease>();
  readonly #guests = new LeaseGroups<Mac, GuestLease>();
  readonly #cooledGuests = new LeaseGroups<Mac>();
  readonly #found = new LeaseGroups<Mac>();
  readonly #vms = new LeaseGroups<string>();
  readonly #names = new LeaseGroups<string>();
  readonly #hostnames = new LeaseGroups<string, GuestLease>();
  readonly #sticky = new LeaseGroups<string>();
  readonly #stickyHolders = new LeaseGroups<string, ContainerLease>();
  readonly #quarantined = new LeaseGroups<string>();
  readonly #cooling = new LeaseGroups<"cooling">();
  readonly #provisional = new LeaseGroups<"provisional", ContainerLease>();
  readonly #absent = new LeaseGroups<Absence["state"], GuestLease>();
  /** Departures arrive in order, except at a start and after other changes to a lease. */
  #absenceOrder = { latest: -Infinity, isSorted: true };
  readonly #counts = new Map<string, Map<LeaseState, number>>();

  get size(): number {
    return this.#byIp.size;
  }

  add(lease: Lease): void {
    this.#byIp.set(lease.ip, lease);
    this.#count(lease, 1);
    if (lease.absence !== undefined) {
      const { latest, isSorted } = this.#absenceOrder;
      const { since } = lease.absence;
      this.#absenceOrder = {
        latest: Math.max(latest, since),
        isSorted: isSorted && since >= latest,
      };
    }
    this.#visit(lease, (group, key, one) => group.add(key, one));
  }

  remove(lease: Lease): void {
    this.#byIp.delete(lease.ip);
    this.#count(lease, -1);
    this.#visit(lease, (group, key, one) => group.remove(key, one));
  }

  get(ip: Ip): Lease | undefined {
    return this.#byIp.get(ip);
  }

  all(): IterableIterator<Lease> {
    return this.#byIp.values();
  }

  /** In range-set order. */
  ofContainer({ network, containerId, ifname }: ContainerOwner): readonly ContainerLease[] {
    const held = this.#containers
      .of(containerId)
      .filter(({ owner }) => owner.ifname === ifname && owner.network === network);
    return held.length < 2 ? held : held.toSorted((one, other) => one.set - other.set);
  }

  /** Of a container's interface in any network. */
  ofInterface(containerId: string, ifname: string): readonly ContainerLease[] {
    return this.#containers.of(containerId).filter(({ owner }) => owner.ifname === ifname);
  }

  containersOfMac(mac: Mac): readonly ContainerLease[] {
    return this.#containersOfMac.of(mac);
  }

  ofGuest(mac: Mac): readonly GuestLease[] {
    return this.#guests.of(mac);
  }

  foundWithMac(mac: Mac): readonly Lease[] {
    return this.#found.of(mac);
  }

  ofVm(id: string): readonly Lease[] {
    return this.#vms.of(id);
  }

  /** The leases with this trusted VM name: the operator's label, else Cocoon's name. */
  ofName(name: string): readonly Lease[] {
    return this.#names.of(name);
  }

  /** Every trusted VM name that has a lease. */
  named(): IterableIterator<string> {
    return this.#names.keys();
  }

  /** The leases without a trusted name whose guest sent this host name. */
  ofHostname(name: string): readonly GuestLease[] {
    return this.#hostnames.of(name);
  }

  cooledGuest(mac: Mac): readonly Lease[] {
    return this.#cooledGuests.of(mac);
  }

  stickyFor(name: string): readonly Lease[] {
    return this.#sticky.of(name);
  }

  stickyHolders(name: string): readonly ContainerLease[] {
    return this.#stickyHolders.of(name);
  }

  quarantined(pool: string): IterableIterator<Lease> {
    return this.#quarantined.each(pool);
  }

  count(pool: string, state: LeaseState): number {
    return this.#counts.get(pool)?.get(state) ?? 0;
  }

  cooling(): IterableIterator<Lease> {
    return this.#cooling.each("cooling");
  }

  /** Puts the cooling addresses back into the order in which they were given back. */
  sortCooling(): void {
    this.#cooling.sort("cooling", (one, other) => one.since - other.since);
  }

  absent(state: Absence["state"]): IterableIterator<GuestLease> {
    if (!this.#absenceOrder.isSorted) {
      for (const key of this.#absent.keys()) this.#absent.sort(key, byAbsence);
      this.#absenceOrder.isSorted = true;
    }
    return this.#absent.each(state);
  }

  countAbsent(state: Absence["state"]): number {
    return this.#absent.count(state);
  }

  provisional(): IterableIterator<ContainerLease> {
    return this.#provisional.each("provisional");
  }

  #count({ state, pool }: Lease, change: 1 | -1): void {
    let counts = this.#counts.get(pool);
    if (counts === undefined) this.#counts.set(pool, (counts = new Map()));
    const count = (counts.get(state) ?? 0) + change;
    if (count === 0) counts.delete(state);
    else counts.set(state, count);
    if (counts.size === 0) this.#counts.delete(pool);
  }

  /** Acts on every group that the lease belongs to. */
  #visit(
    lease: Lease,
    act: <Key, One extends Lease>(group: LeaseGroups<Key, One>, key: Key, lease: One) => void,
  ): void {
    if (lease.cocoon !== undefined) act(this.#vms, lease.cocoon.id, lease);
    const name = vmNameOf(lease);
    if (name !== undefined) act(this.#names, name, lease);
    else if (lease.guest?.hostname !== undefined && isOfGuest(lease))
      act(this.#hostnames, lease.guest.hostname, lease);
    if (isOfContainer(lease)) {
      act(this.#containers, lease.owner.containerId, lease);
      if (lease.mac !== undefined) act(this.#containersOfMac, lease.mac, lease);
      if (lease.sticky !== undefined) act(this.#stickyHolders, lease.sticky, lease);
      if (lease.provisional === true) act(this.#provisional, "provisional", lease);
    } else if (isOfGuest(lease)) {
      // A VM that sends with the placeholder MAC must not count as the holder.
      if (!isFloating(lease)) act(this.#guests, lease.owner.mac, lease);
      if (lease.absence !== undefined) act(this.#absent, lease.absence.state, lease);
    } else if (lease.state === "quarantined") act(this.#quarantined, lease.pool, lease);
    else if (lease.state === "cooling") {
      act(this.#cooling, "cooling", lease);
      if (lease.owner?.kind === "guest") act(this.#cooledGuests, lease.owner.mac, lease);
      if (lease.sticky !== undefined) act(this.#sticky, lease.sticky, lease);
    } else if (lease.mac !== undefined) act(this.#found, lease.mac, lease);
  }
}
