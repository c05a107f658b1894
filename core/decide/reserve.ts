// Decisions about reservations: adding and removing one, and finding the one that applies to a request.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import {
  type CocoonVm,
  type GuestLease,
  type Lease,
  type Owner,
  describeOwner,
} from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, putReservation, reservationKey } from "#core/ledger/record.ts";
import {
  type Reservation,
  type ReservationHolder,
  describeHolder,
  holderKey,
} from "#core/ledger/reservations.ts";
import { userOf, vmNameOf } from "#core/ledger/vm.ts";
import { isOfPool, placeOfFamily } from "#core/space/pool.ts";
import { exhausted } from "./attach-refusals.ts";
import { chooseAddress } from "./choose-address.ts";
import { type Decision, unchanged } from "./effects.ts";

/** An interface that requests an address. */
export interface Applicant {
  readonly owner: Owner;
  readonly mac?: Mac | undefined;
  readonly cocoon?: CocoonVm | undefined;
}

/** A reservation by MAC comes before one by name. A name applies to the VM's first interface. */
export function reservationFor(
  ledger: Ledger,
  { owner, mac, cocoon }: Applicant,
): Reservation | undefined {
  const { reservations } = ledger;
  if (reservations.size === 0) return undefined;
  const byMac = mac === undefined ? undefined : reservations.of({ kind: "mac", name: mac });
  if (byMac !== undefined) return byMac;
  const label = mac === undefined ? undefined : ledger.heldByGuest(mac)[0]?.guest?.vmID;
  for (const name of [label, cocoon?.nic === 0 ? cocoon.name : undefined]) {
    const byName = name === undefined ? undefined : reservations.of({ kind: "vm", name });
    if (byName !== undefined) return byName;
  }
  const last = reservations.lastUsedBy(userOf(owner));
  // A clone can have the MAC of the VM that it was made from.
  const hasOtherName = last?.holder.kind === "vm" && (label ?? cocoon) !== undefined;
  return hasOtherName ? undefined : last;
}

/** The changes that record the owner as the last user of its reservation, when it leases that address. */
export function recordUse(
  reservation: Reservation | undefined,
  ip: Ip,
  owner: Owner,
): readonly Change[] {
  if (reservation?.ip !== ip || reservation.lastUser === userOf(owner)) return [];
  return [putReservation({ ...reservation, lastUser: userOf(owner) })];
}

/** A label ends with its lease. The reservation of that name remembers the MAC, which may ask again at once. */
export function rememberLabel(ledger: Ledger, { guest, owner }: GuestLease): readonly Change[] {
  const reservation = ledger.reservations.of({ kind: "vm", name: guest?.vmID ?? "" });
  return reservation === undefined ? [] : recordUse(reservation, reservation.ip, owner);
}

/** A deleted Cocoon VM's MAC lives on in its snapshots, so that MAC no longer stands for the VM's name. */
export function forgetUser(ledger: Ledger, { ip, cocoon }: Lease): readonly Change[] {
  const holder = ledger.reservations.at(ip)?.holder;
  return holder?.kind === "vm" && holder.name === cocoon?.name
    ? [putReservation({ ip, holder })]
    : [];
}

export interface ReserveRequest {
  readonly holder: ReservationHolder;
  /** Default: the holder's present address, else the next free one. */
  readonly ip?: Ip | undefined;
}

/** Repeating a request returns the same reservation. No lease is changed. */
export function decideReserve(
  ledger: Ledger,
  pool: Pool,
  request: ReserveRequest,
): Decision<Reservation | BrokerError> {
  const { holder } = request;
  const existing = ledger.reservations.of(holder);
  if (existing !== undefined && !isOfPool(pool, existing.ip)) return unchanged(leftPool(existing));
  if (existing !== undefined)
    return unchanged(
      (request.ip ?? existing.ip) === existing.ip ? existing : alreadyReserved(existing),
    );
  const own = leasesByHolder(ledger, pool).get(holderKey(holder)) ?? [];
  const place = placeOfFamily(pool, 4);
  const offered = holder.kind === "mac" ? ledger.offers.of(holder.name) : undefined;
  const cooled = holder.kind === "mac" ? ledger.cooledByGuest(holder.name) : [];
  const ip = request.ip ?? (own[0] ?? offered ?? chooseAddress(ledger, pool, place, cooled))?.ip;
  if (ip === undefined) return unchanged(exhausted(ledger, pool, pool.sets[place] ?? []));
  const other = ledger.reservations.at(ip);
  if (other !== undefined) return unchanged(alreadyReserved(other));
  const user = own.find((lease) => lease.ip === ip)?.owner;
  const conflict = user === undefined ? conflictAt(ledger, pool, ip, holder) : undefined;
  if (conflict !== undefined) return unchanged(conflict);
  const reservation = { ip, holder, ...(user === undefined ? {} : { lastUser: userOf(user) }) };
  return {
    ...unchanged(reservation, [{ event: "reservation.added", ip, holder: describeHolder(holder) }]),
    changes: [putReservation(reservation)],
  };
}

/** A lease of the address goes on. Returns the reservation that was removed. */
export function decideUnreserve(ledger: Ledger, ip: Ip): Decision<Reservation | undefined> {
  const reservation = ledger.reservations.at(ip);
  if (reservation === undefined) return unchanged(undefined);
  const { holder } = reservation;
  return {
    ...unchanged(reservation, [
      { event: "reservation.removed", ip, holder: describeHolder(holder) },
    ]),
    changes: [{ op: "delete", key: reservationKey(holder) }],
  };
}

/** The pool's IPv4 leases, newest first, under the `holderKey` of each MAC and name by which they can be reserved. */
export function leasesByHolder(ledger: Ledger, pool: Pool): ReadonlyMap<string, readonly Lease[]> {
  const groups = new Map<string, Lease[]>();
  const add = (holder: ReservationHolder, lease: Lease): void => {
    const key = holderKey(holder);
    groups.set(
      key,
      [...(groups.get(key) ?? []), lease].sort((one, other) => other.sequence - one.sequence),
    );
  };
  for (const lease of ledger.leases()) {
    const { state, ip, mac, guest, cocoon } = lease;
    if (state !== "leased" || ipFamily(ip) !== 4 || !isOfPool(pool, ip)) continue;
    if (mac !== undefined) add({ kind: "mac", name: mac }, lease);
    if (guest?.vmID !== undefined) add({ kind: "vm", name: guest.vmID }, lease);
    if (cocoon?.nic === 0) add({ kind: "vm", name: cocoon.name }, lease);
  }
  return groups;
}

/** A lease's holder for messages, with its VM or pod name. */
export function describeUser(lease: Lease): string {
  const name = vmNameOf(lease) ?? lease.attachment?.podName;
  return name === undefined ? describeOwner(lease.owner) : `${name}, ${describeOwner(lease.owner)}`;
}

function conflictAt(
  ledger: Ledger,
  pool: Pool,
  ip: Ip,
  holder: ReservationHolder,
): BrokerError | undefined {
  const refusal = (reason: string): BrokerError =>
    new BrokerError("address-unavailable", `${ip} cannot be reserved: it is ${reason}`, {
      hint: `leave the address out to get a free one, or see cocoon-net why ${ip}`,
    });
  if (ipFamily(ip) !== 4 || !isOfPool(pool, ip))
    return refusal("not an IPv4 address of this node's pool");
  const lease = ledger.lease(ip);
  if (lease?.state === "leased") return refusal(`leased to ${describeUser(lease)}`);
  if (lease?.state === "quarantined") return refusal("quarantined");
  if (lease?.sticky !== undefined) return refusal(`kept for the sticky name ${lease.sticky}`);
  const mac = ledger.offer(ip)?.mac;
  return mac === undefined || mac === holder.name ? undefined : refusal(`offered to guest ${mac}`);
}

const leftPool = ({ ip, holder }: Reservation): BrokerError =>
  new BrokerError(
    "address-unavailable",
    `${ip} is reserved for ${describeHolder(holder)}, but has left this node's pool`,
    { hint: `run cocoon-net reserve --remove ${ip}, then reserve again` },
  );

export const alreadyReserved = ({ ip, holder }: Reservation): BrokerError =>
  new BrokerError(
    "address-unavailable",
    `${ip} is already reserved for ${describeHolder(holder)}`,
    {
      hint: `to change that, first run cocoon-net reserve --remove ${ip}`,
    },
  );
