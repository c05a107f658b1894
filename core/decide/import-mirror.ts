// Leases that the Go version gave while it ran, read from the mirror. They are taken in before the node is set up, so no routes
// are asked for here: the resync that follows the set-up makes them.

import type { Ip } from "#core/address/address.ts";
import type { Decision } from "./effects.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Lease, ownerInWords, isOfGuest } from "#core/ledger/lease.ts";
import { FAR_EXPIRY, QUARANTINE_SHARE, QUARANTINE_TIME } from "#core/limits.ts";
import { placeholderMac } from "#core/ledger/mirror-entries.ts";
import { isAllocatable, placeOfFamily, poolSize } from "#core/space/pool.ts";
import type { MirrorEntry } from "#core/ports.ts";
import type { Pool } from "#core/address/range.ts";
import { Draft } from "./decision-draft.ts";
import type { DecisionTime, Millis } from "#core/time.ts";

export interface ImportOutcome {
  readonly imported: number;
  readonly released: number;
  /** In words, one for each entry that contradicts the ledger. */
  readonly conflicts: readonly string[];
  /** Entries whose address is not the pool's. */
  readonly foreign: number;
}

export interface ImportedFile {
  readonly entries: readonly MirrorEntry[];
  /** When we last wrote the mirror. */
  readonly writtenAt: Millis;
  /** No row was left out: who is not listed has left. */
  readonly isWhole: boolean;
}

/**
 * Takes over a mirror that the Go version changed: its new leases become ours, those it dropped cool, and an address that it
 * gave to another guest is that guest's. A container's address is never taken from it here: its namespace is the better
 * evidence. A lease that we gave after we last wrote the mirror was never listed, so that the file cannot tell whether its guest
 * has left: where it lists another one, nobody gets the address for the time of a quarantine.
 */
export function decideImport(
  ledger: Ledger,
  pool: Pool,
  { entries, writtenAt, isWhole }: ImportedFile,
  moment: DecisionTime,
): Decision<ImportOutcome> {
  // The Go version knows no IPv6.
  const set = pool.sets[placeOfFamily(pool, 4)] ?? [];
  const conflicts: string[] = [];
  const rows = new Map<Ip, MirrorEntry>();
  let foreign = 0;
  for (const entry of entries) {
    if (rows.has(entry.ip)) conflicts.push(`${entry.ip} is listed twice; the first entry counts`);
    else if (isAllocatable(set, entry.ip)) rows.set(entry.ip, entry);
    else foreign++;
  }
  const limit = poolSize(set) / QUARANTINE_SHARE;
  const quota = { left: limit - BigInt(ledger.count(pool.name, "quarantined")) };
  const importing = { ledger, pool, moment, draft: new Draft(ledger), quota, writtenAt };
  // A file without any address of ours is an emptied, a cut or a wrong one: it says nothing about who has left.
  const released = rows.size === 0 ? 0 : releaseLeft(importing, rows, isWhole);
  let imported = 0;
  for (const entry of rows.values()) {
    const verdict = importEntry(importing, entry);
    if (verdict === "imported") imported++;
    else if (verdict !== "known") conflicts.push(verdict);
  }
  return importing.draft.decision({ imported, released, conflicts, foreign });
}

interface Importing {
  readonly ledger: Ledger;
  readonly pool: Pool;
  readonly moment: DecisionTime;
  readonly draft: Draft;
  readonly quota: { left: bigint };
  readonly writtenAt: Millis;
}

function importEntry(importing: Importing, entry: MirrorEntry): string {
  const { ledger, pool, moment, draft, writtenAt } = importing;
  // A lease that has ended is no claim to the address.
  if (entry.expiry <= moment.now) return "known";
  const lease = ledger.lease(entry.ip);
  if (lease === undefined || isVacant(lease, entry, writtenAt)) {
    // A container's entry without a record: whether it still lives is for the evidence scan to say. Containers' entries end
    // at exactly that time; one that ends still later was written by hand, for a guest.
    if (entry.expiry === FAR_EXPIRY) return "known";
    draft.put(guestLease(draft, pool, entry, moment));
    return "imported";
  }
  if (lease.state === "quarantined" || lease.owner?.kind === "container")
    return isOurRow(lease, entry)
      ? "known"
      : `${entry.ip} is listed for ${entry.mac} but belongs to ${ownerInWords(lease.owner)}`;
  if (isOfGuest(lease) && lease.owner.mac === entry.mac) {
    const until = guestsEnd(entry.expiry);
    // The VM has renewed its lease, so it has returned.
    const { absence: _absence, ...renewed } = lease;
    if (until > lease.until) draft.put({ ...renewed, until });
    return "known";
  }
  return quarantine(importing, entry);
}

/** Whether the entry's guest may have the address, whatever our record says of it. */
function isVacant(lease: Lease, entry: MirrorEntry, writtenAt: Millis): boolean {
  const { state, owner, since, mac } = lease;
  if (state === "cooling" || hasLeft(lease, entry, writtenAt)) return true;
  // An address that was only seen in use gets its guest's name here, unless another MAC was seen with it.
  if (state === "leased") return owner.kind === "found" && (mac ?? entry.mac) === entry.mac;
  // The file did not list it, so that the Go version took it for free, and its guest found it so.
  return since <= writtenAt && owner?.kind !== "container" && mac !== entry.mac;
}

/** Whether a guest is gone whom the Go version knew: the file, whose entry for its address this is, lists it there no more. */
const hasLeft = (lease: Lease, entry: MirrorEntry | undefined, writtenAt: Millis): boolean =>
  isOfGuest(lease) &&
  lease.since <= writtenAt &&
  (entry === undefined || (entry.mac !== lease.owner.mac && entry.expiry !== FAR_EXPIRY));

/** Two may use the address: it is taken from both. */
function quarantine({ pool, moment, draft, quota }: Importing, { ip, mac }: MirrorEntry): string {
  const contradiction = `${ip} is listed for ${mac} but our record says otherwise`;
  if (quota.left <= 0n)
    return `${contradiction}; the ledger's record stays, because a quarter of the pool is quarantined`;
  quota.left--;
  draft.put({
    ip,
    pool: pool.name,
    state: "quarantined",
    sequence: draft.nextSequence(),
    since: moment.now,
    until: moment.now + QUARANTINE_TIME,
    routed: false,
  });
  draft.events.push({ event: "lease.quarantined", ip, reason: "import" });
  return `${contradiction}; quarantined`;
}

/** A container whose MAC is not known was mirrored under a placeholder; a quarantined address was not mirrored at all. */
function isOurRow(lease: Lease, { ip, mac }: MirrorEntry): boolean {
  if (mac === lease.mac || mac === placeholderMac(ip)) return true;
  return lease.mac === undefined && lease.state === "quarantined";
}

/** Before the end that marks containers, so that the mirror's next reader still takes it for a guest's. */
const guestsEnd = (expiry: Millis): Millis => Math.min(expiry, FAR_EXPIRY - 1_000);

function guestLease(draft: Draft, pool: Pool, entry: MirrorEntry, moment: DecisionTime): Lease {
  const { ip, mac, expiry } = entry;
  return {
    ip,
    pool: pool.name,
    state: "leased",
    owner: { kind: "guest", mac },
    mac,
    sequence: draft.nextSequence(),
    since: moment.now,
    until: guestsEnd(expiry),
    routed: pool.routed,
  };
}

function releaseLeft(
  { ledger, pool, moment, draft, writtenAt }: Importing,
  rows: ReadonlyMap<Ip, MirrorEntry>,
  isWhole: boolean,
): number {
  let released = 0;
  for (const lease of ledger.leases()) {
    const row = rows.get(lease.ip);
    if (lease.pool !== pool.name || (row === undefined && !isWhole)) continue;
    if (!hasLeft(lease, row, writtenAt)) continue;
    draft.release(lease, moment.now, "expired");
    released++;
  }
  return released;
}
