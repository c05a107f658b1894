// Decisions about reservations: adding and removing one, and finding the one that applies to a request.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import {
  type CocoonVm,
  type GuestLease,
  type Lease,
  type Owner,
  isOfGuest,
} from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, putReservation, putUse, reservationKey } from "#core/ledger/record.ts";
import {
  type Reservation,
  type ReservationHolder,
  describeReservation,
} from "#core/ledger/reservations.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import { WAS_FLOATING, isFloating, isStatic, lesseeInWords } from "#core/ledger/static-lease.ts";
import { userOf, vmNameOf } from "#core/ledger/vm.ts";
import { isOfPool, placeOfFamily } from "#core/space/pool.ts";
import { DAY, type DecisionTime, type Millis } from "#core/time.ts";
import { AddressRefused, exhausted } from "./attach-refusals.ts";
import { chooseAddress } from "./choose-address.ts";
import { Draft } from "./decision-draft.ts";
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
  const vm = mac === undefined ? undefined : ledger.vms.ofMac(mac);
  if (vm !== undefined && vm.macs[0] !== mac) return undefined;
  const label = vm?.name ?? (mac === undefined ? mac : ledger.heldByGuest(mac)[0]?.guest?.vmID);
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
  return [putUse(reservation, userOf(owner))];
}

/** A label ends with its lease. The reservation of that name remembers the MAC, which may ask again at once. */
export function rememberLabel(ledger: Ledger, { guest, owner }: GuestLease): readonly Change[] {
  const reservation = ledger.reservations.of({ kind: "vm", name: guest?.vmID ?? "" });
  return reservation === undefined ? [] : recordUse(reservation, reservation.ip, owner);
}

/** A deleted Cocoon VM's MAC lives on in its snapshots, so that MAC no longer stands for the VM's name. */
export function forgetUser(ledger: Ledger, { ip, cocoon }: Lease): readonly Change[] {
  const reservation = ledger.reservations.at(ip);
  if (reservation?.holder.kind !== "vm" || reservation.holder.name !== cocoon?.name) return [];
  const { lastUser: _lastUser, ...kept } = reservation;
  return [putReservation(kept)];
}

export interface ReserveRequest {
  readonly holder: ReservationHolder;
  /** Default: the holder's present address, else the next free one. */
  readonly ip?: Ip | undefined;
  /** True also marks an existing reservation. */
  readonly cluster?: boolean | undefined;
  /** Why the node cannot route an address outside its pool; undefined if it can. Default: it can route none. */
  readonly outsidePool?: ((ip: Ip) => string | undefined) | undefined;
}

/** Repeating a request returns the same reservation. No lease is changed. */
export function decideReserve(
  ledger: Ledger,
  pool: Pool,
  request: ReserveRequest,
): Decision<Reservation | BrokerError> {
  const { holder } = request;
  const cluster = request.cluster === true ? { cluster: request.cluster } : undefined;
  const existing = ledger.reservations.of(holder) ?? ofSameInterface(ledger, holder);
  if (existing !== undefined && !isServed(ledger, pool, existing.ip))
    return unchanged(leftPool(existing));
  if (existing !== undefined) {
    if ((request.ip ?? existing.ip) !== existing.ip || (cluster && existing.holder.kind !== "vm"))
      return unchanged(alreadyReserved(existing));
    if (cluster === undefined || existing.cluster === true) return unchanged(existing);
    if (!isOfPool(pool, existing.ip)) return unchanged(cannotReserve(existing.ip, STAYS));
    const marked = { ...existing, ...cluster };
    return { ...unchanged(marked), changes: [putReservation(marked)] };
  }
  const own = leasesOf(ledger, pool, holder);
  const place = placeOfFamily(pool, 4);
  const offered = holder.kind === "mac" ? ledger.offers.of(holder.name) : undefined;
  const cooled = holder.kind === "mac" ? ledger.cooledByGuest(holder.name) : [];
  const ip = request.ip ?? (own[0] ?? offered ?? chooseAddress(ledger, pool, place, cooled))?.ip;
  if (ip === undefined) return unchanged(exhausted(ledger, pool, pool.sets[place] ?? []));
  const other = ledger.reservations.at(ip);
  if (other !== undefined) return unchanged(alreadyReserved(other));
  const user = own.find((lease) => lease.ip === ip)?.owner;
  const outside = isOfPool(pool, ip) ? undefined : ({ outsidePool: true } as const);
  const reason =
    (outside || ipFamily(ip) !== 4 ? outsideFault(ip, request) : undefined) ??
    (user === undefined ? occupantOf(ledger, ip, macsOf(ledger, holder)) : undefined);
  if (reason !== undefined) return unchanged(cannotReserve(ip, reason));
  const reservation = {
    ip,
    holder,
    ...cluster,
    ...outside,
    ...(user && { lastUser: userOf(user) }),
  };
  return {
    ...unchanged(reservation, [
      { event: "reservation.added", ip, holder: describeReservation(reservation) },
    ]),
    changes: [putReservation(reservation)],
  };
}

/** A VM's name and its first MAC stand for one interface, which has one reservation. */
function ofSameInterface(
  { vms, reservations }: Ledger,
  holder: ReservationHolder,
): Reservation | undefined {
  const vm = holder.kind === "mac" ? vms.ofMac(holder.name) : vms.get(holder.name);
  const first = vm?.macs[0];
  if (vm === undefined || first === undefined) return undefined;
  if (holder.kind === "vm") return reservations.of({ kind: "mac", name: first });
  return first === holder.name ? reservations.of({ kind: "vm", name: vm.name }) : undefined;
}

/** Returns the reservation that was removed. */
export function decideUnreserve(
  ledger: Ledger,
  ip: Ip,
  { now }: DecisionTime,
): Decision<Reservation | undefined> {
  const reservation = ledger.reservations.at(ip);
  if (reservation === undefined) return unchanged(undefined);
  const draft = new Draft(ledger);
  endReservation(ledger, draft, reservation, now);
  return draft.decision(reservation);
}

/** The lease goes on. A static one becomes an ordinary one. A floating one ends when no VM answers ARP for it any more. */
export function endReservation(
  ledger: Ledger,
  draft: Draft,
  reservation: Reservation,
  now: Millis,
): void {
  const { ip, holder } = reservation;
  draft.changes.push({ op: "delete", key: reservationKey(holder) });
  draft.events.push({ event: "reservation.removed", ip, holder: describeReservation(reservation) });
  const lease = ledger.lease(ip);
  if (lease === undefined || !isOfGuest(lease)) return;
  if (isFloating(lease)) {
    const { pool, routed, state } = lease;
    const owner = { kind: "found", evidence: WAS_FLOATING } as const;
    draft.put({ ip, pool, routed, state, owner, since: now, sequence: draft.nextSequence() });
  } else if (isStatic(lease)) draft.put({ ...lease, until: now + DAY });
}

/** The pool's IPv4 leases of the MAC, or of the VM's first interface. The newest comes first. */
export function leasesOf(ledger: Ledger, pool: Pool, holder: ReservationHolder): readonly Lease[] {
  const { kind, name } = holder;
  const mac = kind === "mac" ? name : ledger.vms.get(name)?.macs[0];
  const leases =
    mac === undefined
      ? ledger.names
          .ofName(name)
          .filter(({ guest, cocoon }) => guest?.vmID === name || cocoon?.nic === 0)
      : [...ledger.heldByGuest(mac), ...ledger.containersOfMac(mac), ...ledger.foundWithMac(mac)];
  return leases
    .filter(({ ip }) => ipFamily(ip) === 4 && isServed(ledger, pool, ip))
    .toSorted((one, other) => other.sequence - one.sequence);
}

/** A lease's holder for messages, with its VM or pod name. */
export function describeUser(lease: Lease): string {
  const name = vmNameOf(lease) ?? lease.attachment?.podName;
  return name === undefined ? lesseeInWords(lease) : `${name}, ${lesseeInWords(lease)}`;
}

const NOT_OF_POOL = "not an IPv4 address of this node's pool";
const STAYS = "outside the pool, so it cannot follow its VM to other nodes";

function outsideFault(ip: Ip, { outsidePool, cluster }: ReserveRequest): string | undefined {
  if (ipFamily(ip) !== 4 || outsidePool === undefined) return NOT_OF_POOL;
  const fault = outsidePool(ip);
  if (fault !== undefined) return `${NOT_OF_POOL}, and is ${fault}`;
  return cluster === true ? STAYS : undefined;
}

const macsOf = (ledger: Ledger, { kind, name }: ReservationHolder): readonly Mac[] =>
  kind === "mac"
    ? [name]
    : [
        ...(ledger.vms.get(name)?.macs ?? []),
        ...ledger.names.ofName(name).flatMap(({ mac }) => mac ?? []),
      ];

/** What keeps the address from being reserved for a VM with the MACs `own`. */
export function occupantOf(ledger: Ledger, ip: Ip, own: readonly Mac[]): string | undefined {
  const lease = ledger.lease(ip);
  if (lease?.state === "leased") return `leased to ${describeUser(lease)}`;
  if (lease?.state === "quarantined") return "quarantined";
  if (lease?.sticky !== undefined) return `kept for the sticky name ${lease.sticky}`;
  const mac = ledger.offer(ip)?.mac;
  if (mac !== undefined && !own.includes(mac)) return `offered to VM ${mac}`;
  const holder = ledger.holders.obstacleFor(ip, own);
  if (holder === undefined) return undefined;
  const way = holder.forget
    ? `; if that machine is gone, run cocoon-net leases --forget ${ip}`
    : "";
  return `in use on port ${holder.ports.join(", ")}, by ${holder.macs.join(", ")}${way}`;
}

export const cannotReserve = (ip: Ip, reason: string): BrokerError =>
  new AddressRefused(ip, `${ip} cannot be reserved: it is ${reason}`, {
    hint: `leave the address out to get a free one, or see cocoon-net why ${ip}`,
  });

const leftPool = (reservation: Reservation): BrokerError =>
  new BrokerError(
    "address-unavailable",
    `${reservation.ip} is reserved for ${describeReservation(reservation)}, but has left this node's pool`,
    { hint: `run cocoon-net reserve --remove ${reservation.ip}, then reserve again` },
  );

export const alreadyReserved = (reservation: Reservation): BrokerError =>
  new BrokerError(
    "address-unavailable",
    `${reservation.ip} is already reserved for ${describeReservation(reservation)}`,
    { hint: `to change that, first run cocoon-net reserve --remove ${reservation.ip}` },
  );
