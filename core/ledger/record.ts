// What the ledger stores, and the keys under which it stores it.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Lease, OwnerKey, Tombstone } from "./lease.ts";
import { type Reservation, type ReservationHolder, holderKey } from "./reservations.ts";
import type { VmRecord } from "./vm-records.ts";
import type { Millis } from "#core/time.ts";

/** The last address of a guest, kept while another may use it, so that it comes back when it is free. */
export interface Affinity {
  readonly mac: Mac;
  readonly ip: Ip;
  readonly at: Millis;
}

/** Where the search for the next free address of a range set begins: behind the address given last. */
export interface Cursor {
  /** Network or pool name and the range set's position, for example `mynet 0`. */
  readonly name: string;
  readonly ip: Ip;
}

/** One fact about the ledger itself: `sequence`, `mirror` (digest of the mirror written last), `boot`, `policies` (the node uses some). */
export interface Meta {
  readonly name: "sequence" | "mirror" | "boot" | "policies";
  readonly value: string;
}

export type LedgerRecord =
  | { readonly kind: "lease"; readonly lease: Lease }
  | { readonly kind: "tombstone"; readonly tombstone: Tombstone }
  | { readonly kind: "affinity"; readonly affinity: Affinity }
  | { readonly kind: "cursor"; readonly cursor: Cursor }
  | { readonly kind: "reservation"; readonly reservation: Reservation }
  | { readonly kind: "vm"; readonly vm: VmRecord }
  | { readonly kind: "meta"; readonly meta: Meta };

declare const brand: unique symbol;
/** `<kind> <name>`; at most 400 bytes: parsers bound every part. */
export type RecordKey = string & { readonly [brand]: "RecordKey" };

/** `isUseOnly`: of a reservation, only `lastUser` changes. */
export type Change =
  | { readonly op: "put"; readonly record: LedgerRecord; readonly isUseOnly?: true }
  | { readonly op: "delete"; readonly key: RecordKey };

export function recordKey(record: LedgerRecord): RecordKey {
  switch (record.kind) {
    case "lease":
      return leaseKey(record.lease.ip);
    case "tombstone":
      return tombstoneKey(record.tombstone.key);
    case "affinity":
      return affinityKey(record.affinity.mac);
    case "cursor":
      return `cursor ${record.cursor.name}` as RecordKey;
    case "reservation":
      return reservationKey(record.reservation.holder);
    case "vm":
      return vmKey(record.vm.name);
    case "meta":
      return metaKey(record.meta.name);
    default:
      return record satisfies never;
  }
}

export const leaseKey = (ip: Ip): RecordKey => `lease ${ip}` as RecordKey;
/** Inverse of {@link leaseKey}; undefined for another record's key. */
export const ipOfKey = (key: RecordKey): Ip | undefined =>
  key.startsWith("lease ") ? (key.slice("lease ".length) as Ip) : undefined;
export const tombstoneKey = (key: OwnerKey): RecordKey => `tombstone ${key}` as RecordKey;
export const metaKey = (name: Meta["name"]): RecordKey => `meta ${name}` as RecordKey;
export const affinityKey = (mac: Mac): RecordKey => `affinity ${mac}` as RecordKey;

/**
 * A reservation is stored as a cursor of this name. Older releases treat an unknown kind of record as damage, but they keep
 * a cursor that they do not use, in backups too. No network's name contains a colon.
 */
export const reservationName = (holder: ReservationHolder): string =>
  `reserved:${holderKey(holder)}`;
export const reservationKey = (holder: ReservationHolder): RecordKey =>
  `cursor ${reservationName(holder)}` as RecordKey;

/** A VM record is stored as a cursor too. */
export const vmRecordName = (name: string): string => `reserved:record ${name}`;
export const vmKey = (name: string): RecordKey => `cursor ${vmRecordName(name)}` as RecordKey;

export const putVm = (vm: VmRecord): Change => ({ op: "put", record: { kind: "vm", vm } });
export const putReservation = (reservation: Reservation): Change => ({
  op: "put",
  record: { kind: "reservation", reservation },
});
export const putUse = (reservation: Reservation, lastUser: string): Change => ({
  op: "put",
  record: { kind: "reservation", reservation: { ...reservation, lastUser } },
  isUseOnly: true,
});
export const putLease = (lease: Lease): Change => ({ op: "put", record: { kind: "lease", lease } });
export const deleteLease = (ip: Ip): Change => ({ op: "delete", key: leaseKey(ip) });

/** Whether the change concerns a reservation or a VM record. Callers then read all records, so a mere use does not count. */
export const concernsVmRecord = (change: Change): boolean =>
  change.op === "put"
    ? (change.record.kind === "reservation" && !change.isUseOnly) || change.record.kind === "vm"
    : change.key.startsWith("cursor reserved:");

/** Whether the change adds, alters or ends a lease. */
export const concernsLease = (change: Change): boolean =>
  change.op === "put" ? change.record.kind === "lease" : change.key.startsWith("lease ");
