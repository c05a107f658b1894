// A copy of the ledger is taken in: it fills what the present ledger does not know, and takes no address from anybody.

import { type Lease, type OwnerKey, ownerKey } from "#core/ledger/lease.ts";
import { type LedgerRecord, type RecordKey, recordKey } from "#core/ledger/record.ts";
import { QUARANTINE_TIME } from "#core/limits.ts";
import type { Millis } from "#core/time.ts";
import { isFoundInNamespace } from "#core/ledger/vm.ts";

export interface TakenCopy {
  /** The ledger as it is afterwards. */
  readonly records: readonly LedgerRecord[];
  /** Leases of the copy that hold again. */
  readonly back: readonly CopiedLease[];
  /** Leases of the copy whose address was given to another since. */
  readonly givenAway: readonly CopiedLease[];
  /** How many reservations came back. One whose holder or address has a newer reservation does not. */
  readonly reservations: number;
}
export interface CopiedLease {
  readonly copied: Lease;
  /** What the present ledger says of the address. */
  readonly present: Lease | undefined;
}

/**
 * Whatever the present ledger knows is newer than the copy: of an address, and of a holder. An address that was given away since
 * stays with who has it; with `quarantineAt` it is nobody's for an hour, because the copy's holder may be back as well.
 */
export function takeCopy(
  copy: readonly LedgerRecord[],
  present: readonly LedgerRecord[],
  quarantineAt?: Millis,
): TakenCopy {
  const records = new Map<RecordKey, LedgerRecord>();
  for (const record of present) records.set(recordKey(record), record);
  const known = new Set(present.flatMap(ownerKnownBy));
  const back: CopiedLease[] = [];
  const givenAway: CopiedLease[] = [];
  const reserved = new Set(
    present.flatMap((record) => (record.kind === "reservation" ? [record.reservation.ip] : [])),
  );
  const named = new Set(present.flatMap((record) => (record.kind === "vm" ? record.vm.macs : [])));
  for (const record of copy) {
    if (record.kind === "vm" && record.vm.macs.some((mac) => named.has(mac))) continue;
    if (record.kind === "reservation" && reserved.has(record.reservation.ip)) continue;
    const key = recordKey(record);
    const there = records.get(key);
    if (record.kind !== "lease" || record.lease.state !== "leased") {
      if (there === undefined || isLaterSequence(record, there)) records.set(key, record);
      continue;
    }
    const lease = {
      copied: record.lease,
      present: there?.kind === "lease" ? there.lease : undefined,
    };
    const fate = fateOf(lease, known);
    if (fate === "back") {
      records.set(key, record);
      back.push(lease);
    } else if (fate === "given away") {
      givenAway.push(lease);
      if (quarantineAt !== undefined && lease.present !== undefined)
        records.set(key, { kind: "lease", lease: quarantined(lease.present, quarantineAt) });
    }
  }
  const all = [...records.values()];
  const reservations = all.filter(({ kind }) => kind === "reservation").length - reserved.size;
  return { records: all, back, givenAway, reservations };
}

/** The one who has an address, or whose release is remembered: where else the copy saw him is over. */
function ownerKnownBy(record: LedgerRecord): readonly OwnerKey[] {
  if (record.kind === "tombstone") return [record.tombstone.key];
  if (record.kind !== "lease" || record.lease.state !== "leased") return [];
  const { owner } = record.lease;
  return owner.kind === "found" ? [] : [ownerKey(owner)];
}

function fateOf(
  { copied, present }: CopiedLease,
  known: ReadonlySet<OwnerKey>,
): "back" | "over" | "given away" {
  const { owner, mac } = copied;
  if (owner !== undefined && known.has(ownerKey(owner))) return "over";
  if (present === undefined) return "back";
  if (present.state !== "leased" || owner?.kind === "found") return "over";
  // A container's lease has no MAC as a rule, so the MAC of a pod that was found shows no other holder.
  if (isFoundInNamespace(present) && owner?.kind === "container" && mac === undefined)
    return "back";
  // An address that was only seen in use gets its holder's name back, unless somebody else was seen with it.
  return present.owner.kind === "found" && present.mac === mac ? "back" : "given away";
}

function quarantined({ ip, pool, sequence, owner }: Lease, now: Millis): Lease {
  const until = now + QUARANTINE_TIME;
  const last = owner === undefined ? {} : { owner };
  return { ip, pool, sequence, state: "quarantined", since: now, until, routed: false, ...last };
}

/** A ledger that was begun anew counts from 1 again: no allocation may have the number of an earlier one. */
const isLaterSequence = (copied: LedgerRecord, present: LedgerRecord): boolean =>
  copied.kind === "meta" &&
  copied.meta.name === "sequence" &&
  present.kind === "meta" &&
  Number(copied.meta.value) > Number(present.meta.value);
