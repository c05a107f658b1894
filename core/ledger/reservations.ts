// Reservations: addresses that only one MAC, one VM name or one group of VMs may use. A reservation outlives the leases of its address.

import type { Ip, Mac } from "#core/address/address.ts";

export type ReservationHolder =
  | { readonly kind: "mac"; readonly name: Mac }
  | { readonly kind: "vm"; readonly name: string }
  | { readonly kind: "floating"; readonly name: Ip };

export interface Reservation {
  readonly ip: Ip;
  readonly holder: ReservationHolder;
  /** The interface that leased the address last. It identifies the VM while the VM's name cannot be looked up. */
  readonly lastUser?: string;
  /** The names of the VMs that share a floating address. */
  readonly members?: readonly string[];
  /** A reservation by name that follows its VM to any node of the cluster. */
  readonly cluster?: true;
  /** A static host: the address was outside the pool when it was reserved. An address that leaves the pool later is not served. */
  readonly outsidePool?: true;
}

/** Older releases know only MACs and names, so a floating address is stored under a name of this form. */
export const FLOATING_NAME = /^floating [0-9.]{7,15}$/;

export const holderKey = ({ kind, name }: ReservationHolder): string =>
  kind === "floating" ? `vm floating ${name}` : `${kind} ${name}`;

/** For messages and tables: `MAC 52:54:00:00:00:01` or `VM db-1`. */
export const describeHolder = ({ kind, name }: ReservationHolder): string =>
  kind === "floating" ? "a group of VMs" : `${kind.toUpperCase()} ${name}`;

/** Like {@link describeHolder}, with the VMs of a floating address. */
export const describeReservation = ({ holder, members }: Reservation): string =>
  members === undefined ? describeHolder(holder) : `VMs ${members.join(", ")} (floating)`;

/** The ledger's index of reservations. Decisions ensure one per address and one per holder. */
export class Reservations {
  readonly #byIp = new Map<Ip, Reservation>();
  readonly #byHolder = {
    mac: new Map<string, Reservation>(),
    vm: new Map<string, Reservation>(),
    floating: new Map<string, Reservation>(),
  };
  readonly #byLastUser = new Map<string, Reservation>();

  get size(): number {
    return this.#byIp.size;
  }

  all(): IterableIterator<Reservation> {
    return this.#byIp.values();
  }

  at(ip: Ip): Reservation | undefined {
    return this.#byIp.get(ip);
  }

  of({ kind, name }: ReservationHolder): Reservation | undefined {
    return this.#byHolder[kind].get(name);
  }

  floating(): IterableIterator<Reservation> {
    return this.#byHolder.floating.values();
  }

  /** The floating addresses that the VM shares. */
  floatingOf(name: string): readonly Reservation[] {
    return [...this.floating()].filter(({ members }) => members?.includes(name));
  }

  lastUsedBy(user: string): Reservation | undefined {
    return this.#byLastUser.get(user);
  }

  add(reservation: Reservation): void {
    const { ip, holder, lastUser } = reservation;
    this.#byIp.set(ip, reservation);
    this.#byHolder[holder.kind].set(holder.name, reservation);
    if (lastUser !== undefined) this.#byLastUser.set(lastUser, reservation);
  }

  remove(reservation: Reservation): void {
    const { ip, holder, lastUser = "" } = reservation;
    this.#byHolder[holder.kind].delete(holder.name);
    if (this.#byIp.get(ip) === reservation) this.#byIp.delete(ip);
    if (this.#byLastUser.get(lastUser) === reservation) this.#byLastUser.delete(lastUser);
  }
}
