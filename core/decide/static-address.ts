// Decisions about addresses that VMs use without DHCP: a reserved static address, and a floating one that several VMs share.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { BrokerError } from "#core/errors.ts";
import { type CocoonVm, type GuestLease, type Lease, isOfGuest } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { putReservation } from "#core/ledger/record.ts";
import { type Reservation, describeReservation } from "#core/ledger/reservations.ts";
import { leasePoolOf } from "#core/ledger/static-hosts.ts";
import {
  STATIC_UNTIL,
  WAS_FLOATING,
  floatingMac,
  isFloating,
  isStatic,
} from "#core/ledger/static-lease.ts";
import { isOfPool, placeOfFamily } from "#core/space/pool.ts";
import type { DecisionTime, Millis } from "#core/time.ts";
import { exhausted } from "./attach-refusals.ts";
import { chooseAddress } from "./choose-address.ts";
import { Draft } from "./decision-draft.ts";
import { type Decision, unchanged } from "./effects.ts";
import { reservedAddress } from "./guest-address.ts";
import { alreadyReserved, cannotReserve, occupantOf, recordUse } from "./reserve.ts";
import { macsOfVm } from "./vm-record.ts";

/** Counts the floating addresses that lie outside the node's pool. */
const OUTSIDE_POOL = "floating";

/** A frame's source, and Cocoon's record of the VM behind its port. */
export interface StaticUse {
  readonly mac: Mac;
  readonly ip: Ip;
  readonly cocoon?: CocoonVm | undefined;
}

/** Whether the address is reserved for the sender, and has no static lease yet. */
export function awaitsStaticLease(ledger: Ledger, pool: Pool, use: StaticUse): boolean {
  const lease = ledger.lease(use.ip);
  if (lease !== undefined && isStatic(lease)) return false;
  return reservedAddress(ledger, pool, use.mac, use.cocoon) === use.ip;
}

/** Leases the address that a VM uses without DHCP, if it is reserved for that VM. Returns whether it did. */
export function decideStatic(
  ledger: Ledger,
  pool: Pool,
  use: StaticUse,
  { now }: DecisionTime,
): Decision<boolean> {
  if (!awaitsStaticLease(ledger, pool, use)) return unchanged(false);
  const { mac, ip } = use;
  const draft = new Draft(ledger);
  const [held] = ledger.heldByGuest(mac);
  if (held !== undefined && held.ip !== ip) supersede(draft, held, now);
  const reservation = ledger.reservations.at(ip);
  const cocoon = use.cocoon ?? held?.cocoon;
  const byName = reservation?.holder.kind === "vm" ? reservation.holder.name : undefined;
  const vmID = ledger.vms.ofMac(mac)?.name ?? held?.guest?.vmID ?? (cocoon ? undefined : byName);
  const renewed = held?.ip === ip;
  const lease: GuestLease = {
    ...(renewed ? held : endlessLease(draft, pool, ip, mac, now)),
    until: STATIC_UNTIL,
    ...(vmID === undefined ? {} : { guest: { ...held?.guest, vmID } }),
    ...(cocoon === undefined ? {} : { cocoon }),
  };
  const { owner } = lease;
  draft.put(lease);
  draft.changes.push(...recordUse(reservation, ip, owner));
  if (lease.routed) draft.route(ip, mac);
  draft.events.push({ event: "lease.bound", ip, owner, pool: pool.name, renewed });
  return draft.decision(true);
}

/** The VM has another address now, but may still use this one. It stays recorded until the VM has stopped answering for it. */
export function supersede(draft: Draft, { ip, pool, routed, mac }: GuestLease, now: Millis): void {
  const found = { owner: { kind: "found", evidence: "DHCP" }, state: "leased" } as const;
  draft.put({ ...found, ip, pool, routed, mac, since: now, sequence: draft.nextSequence() });
  if (routed) draft.route(ip, undefined);
}

export interface FloatingRequest {
  /** Names of the VMs that share the address. */
  readonly members: readonly string[];
  /** MACs of members that have no record yet. */
  readonly unnamed?: readonly Mac[];
  /** Default: the address that these VMs already share, else the next free one. */
  readonly ip?: Ip | undefined;
  /** Why an address outside the pool is not this node's to use. Undefined if it is. */
  readonly outsidePool: (ip: Ip) => string | undefined;
}

/** Repeating a request for an address replaces its members. */
export function decideFloat(
  ledger: Ledger,
  pool: Pool,
  request: FloatingRequest,
  { now }: DecisionTime,
): Decision<Reservation | BrokerError> {
  const members = [...new Set(request.members)].toSorted();
  const place = placeOfFamily(pool, 4);
  const same = ledger.reservations
    .floatingOf(members[0] ?? "")
    .find((one) => one.members?.join("\n") === members.join("\n"));
  const ip = request.ip ?? (same ?? chooseAddress(ledger, pool, place, []))?.ip;
  if (ip === undefined) return unchanged(exhausted(ledger, pool, pool.sets[place] ?? []));
  const other = ledger.reservations.at(ip);
  if (other !== undefined && other.members === undefined) return unchanged(alreadyReserved(other));
  const reason = obstacleToFloating(ledger, pool, ip, request);
  if (reason !== undefined) return unchanged(cannotReserve(ip, reason));
  const reservation: Reservation = { ip, holder: { kind: "floating", name: ip }, members };
  const draft = new Draft(ledger);
  draft.changes.push(putReservation(reservation));
  draft.events.push({ event: "reservation.added", ip, holder: describeReservation(reservation) });
  const lease = ledger.lease(ip);
  if (lease !== undefined && isOfGuest(lease) && isFloating(lease)) {
    if (isOutdated(pool, lease))
      draft.put({ ...lease, until: STATIC_UNTIL, pool: poolNameOf(pool, ip) });
    return draft.decision(reservation);
  }
  const held = endlessLease(draft, pool, ip, floatingMac(ip), now);
  draft.put({ ...held, pool: poolNameOf(pool, ip) });
  if (held.routed) draft.route(ip, undefined);
  return draft.decision(reservation);
}

/** Whether the floating address's lease was ended or shortened, and can be restored now. */
export function needsFloatingLease(
  ledger: Ledger,
  pool: Pool,
  { ip, members }: Reservation,
): boolean {
  const lease = ledger.lease(ip);
  if (members === undefined || lease?.state === "quarantined") return false;
  return lease?.state !== "leased" || (isFloating(lease) && isOutdated(pool, lease));
}

const poolNameOf = (pool: Pool, ip: Ip): string => (isOfPool(pool, ip) ? pool.name : OUTSIDE_POOL);

/** An earlier release shortens every lease after a reboot, and the pool may grow over the address. */
const isOutdated = (pool: Pool, lease: Lease): boolean =>
  !isStatic(lease) || lease.pool !== poolNameOf(pool, lease.ip);

/** Whether the MAC is in the record of a VM that shares a floating address. Such a VM needs no address of its own. */
export function floatsOn({ vms, reservations }: Ledger, mac: Mac, ip?: Ip): boolean {
  const name = vms.ofMac(mac)?.name;
  return (
    name !== undefined && reservations.floatingOf(name).some((one) => (ip ?? one.ip) === one.ip)
  );
}

function obstacleToFloating(
  ledger: Ledger,
  pool: Pool,
  ip: Ip,
  { members, unnamed = [], outsidePool }: FloatingRequest,
): string | undefined {
  if (ipFamily(ip) !== 4) return "not an IPv4 address";
  const lease = ledger.lease(ip);
  if (lease !== undefined && isFloating(lease)) return undefined;
  // The first start finds a running pair's address by ARP.
  const wasFound = lease?.state === "leased" && lease.owner.kind === "found";
  if (wasFound && lease.owner.kind === "found" && lease.owner.evidence === WAS_FLOATING)
    return undefined;
  const macs = [...unnamed, ...members.flatMap((name) => macsOfVm(ledger, name))];
  if (wasFound && macs.some((mac) => mac === lease.mac)) return undefined;
  if (ledger.isWithheld(ip)) return "possibly another node's";
  return (isOfPool(pool, ip) ? undefined : outsidePool(ip)) ?? occupantOf(ledger, ip, macs);
}

const endlessLease = (draft: Draft, pool: Pool, ip: Ip, mac: Mac, now: Millis): GuestLease => ({
  ip,
  pool: leasePoolOf(pool, ip),
  state: "leased",
  owner: { kind: "guest", mac },
  mac,
  routed: pool.routed,
  sequence: draft.nextSequence(),
  since: now,
  until: STATIC_UNTIL,
});
