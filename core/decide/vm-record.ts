// Decisions about VM records: naming a VM's MACs, reserving under that name, and releasing or removing the VM.

import { type Ip, type Mac, parseMac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import { type GuestLease, isOfGuest } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { putReservation, putVm, reservationKey, vmKey } from "#core/ledger/record.ts";
import type { Reservation } from "#core/ledger/reservations.ts";
import { isFloating, isStatic } from "#core/ledger/static-lease.ts";
import { MAX_LIST, type VmRecord } from "#core/ledger/vm-records.ts";
import { vmNameOf } from "#core/ledger/vm.ts";
import { shellWord } from "#core/shell-word.ts";
import { restricts } from "#core/policy/policy.ts";
import type { DecisionTime } from "#core/time.ts";
import { hasLostPort, isAbsent } from "./absence.ts";
import { Draft } from "./decision-draft.ts";
import { type Decision, unchanged } from "./effects.ts";
import { type ReserveRequest, decideReserve, endReservation } from "./reserve.ts";

/** The MACs in the VM's record, and those of the leases that have its trusted name. */
export const macsOfVm = (ledger: Ledger, name: string): readonly Mac[] => [
  ...new Set([
    ...(ledger.vms.get(name)?.macs ?? []),
    ...ledger.names.ofName(name).flatMap(({ mac }) => mac ?? []),
  ]),
];

/** The reservations for the VM's name and for its MACs. */
export const reservationsOfVm = ({ reservations, vms }: Ledger, name: string): Reservation[] => [
  ...[reservations.of({ kind: "vm", name })].filter((one) => one !== undefined),
  ...(vms.get(name)?.macs ?? []).flatMap(
    (mac) => reservations.of({ kind: "mac", name: mac }) ?? [],
  ),
];

export const isKnownVm = (ledger: Ledger, name: string): boolean =>
  ledger.vms.get(name) !== undefined ||
  ledger.names.ofName(name).length > 0 ||
  reservationsOfVm(ledger, name).length + ledger.reservations.floatingOf(name).length > 0;

/** The VM that a name or a MAC stands for. A VM's name comes first. `mac` is set if the VM with that MAC has no name. */
export function findVm(
  ledger: Ledger,
  text: string,
): { readonly name: string; readonly mac?: Mac } {
  const mac = parseMac(text);
  if (mac === undefined || isKnownVm(ledger, text)) return { name: text };
  const leases = [...ledger.heldByGuest(mac), ...ledger.containersOfMac(mac)];
  const name = ledger.vms.ofMac(mac)?.name ?? leases.map(vmNameOf).find(Boolean);
  if (name !== undefined) return { name };
  // Twelve bare digits may be the name of a new VM.
  return leases.length > 0 || /[:.-]/.test(text) ? { name: text, mac } : { name: text };
}

/** A list that is left out stays as it is. */
export interface VmChange {
  readonly name: string;
  readonly macs?: readonly Mac[] | undefined;
  readonly sources?: readonly string[] | undefined;
  readonly policy?: string | undefined;
  /** A move brings a record that only `attach` has written. Any other change makes the record and its MACs last. */
  readonly transient?: true | undefined;
}

/** Writes the record, and labels the leases of its MACs with its name. */
export function decideSetVm(ledger: Ledger, change: VmChange): Decision<VmRecord | BrokerError> {
  const { name, policy } = change;
  const before = ledger.vms.get(name);
  const macs = [...new Set(change.macs ?? before?.macs)];
  const sources = [...new Set(change.sources ?? before?.sources)];
  const vm = {
    ...keptOf(before, macs, change),
    name,
    macs,
    sources,
    ...(policy !== undefined && { policy }),
  };
  // Release 0.2.0 let a record grow beyond the limit. Such a record may stay as it is.
  if (macs.length > Math.max(MAX_LIST, before?.macs.length ?? 0))
    return unchanged(tooManyMacs(name));
  const draft = new Draft(ledger);
  for (const mac of macs) {
    const other = ledger.vms.ofMac(mac)?.name ?? name;
    if (other !== name) return unchanged(macOfOther(mac, other));
    for (const lease of ledger.heldByGuest(mac))
      if (lease.guest?.vmID !== name)
        draft.put({ ...lease, guest: { ...lease.guest, vmID: name } });
  }
  for (const mac of before?.macs ?? []) if (!macs.includes(mac)) unlabel(ledger, draft, mac, name);
  for (const [nic, old] of (before?.macs ?? []).entries()) {
    const next = macs[nic];
    if (next !== undefined && !macs.includes(old) && before?.macs.includes(next) === false)
      moveReservation(ledger, draft, old, next);
  }
  if (JSON.stringify(vm) !== JSON.stringify(before)) draft.changes.push(putVm(vm));
  return draft.decision(vm);
}

/** A port goes with its MAC. */
function keptOf(
  before: VmRecord | undefined,
  macs: readonly Mac[],
  { transient, macs: given }: VmChange,
): Partial<VmRecord> {
  const { transient: _was, ports: all, ...kept } = before ?? {};
  const ports = all
    ?.filter(({ mac }) => macs.includes(mac))
    .map((port) => (given === undefined || transient ? port : { ...port, broughtMac: false }));
  return { ...kept, ...(ports && { ports }), ...(transient && { transient }) };
}

/** Adds the MAC to the VM's record and reserves an address for it, both or neither. */
export function decideReserveNamed(
  ledger: Ledger,
  pool: Pool,
  {
    name,
    mac,
    ip,
    outsidePool,
  }: Pick<ReserveRequest, "ip" | "outsidePool"> & { readonly name: string; readonly mac: Mac },
): Decision<Reservation | BrokerError> {
  const macs = [...(ledger.vms.get(name)?.macs ?? []), mac];
  const named = decideSetVm(ledger, { name, macs });
  if (named.outcome instanceof BrokerError) return unchanged(named.outcome);
  const byName = macs[0] === mac ? ledger.reservations.of({ kind: "vm", name }) : undefined;
  const holder = (ledger.reservations.of({ kind: "mac", name: mac }) ?? byName)?.holder;
  const reserved = decideReserve(ledger, pool, {
    ip,
    outsidePool,
    holder: holder ?? { kind: "mac", name: mac },
  });
  if (reserved.outcome instanceof BrokerError) return reserved;
  return { ...reserved, changes: [...named.changes, ...reserved.changes] };
}

/**
 * Removes the record, its reservations and its share of floating addresses. Returns whether there was any of these.
 * A static lease ends with the VM's port.
 */
export function decideRemoveVm(
  ledger: Ledger,
  name: string,
  { now }: DecisionTime,
): Decision<boolean> {
  const draft = new Draft(ledger);
  const vm = ledger.vms.get(name);
  if (vm !== undefined) draft.changes.push({ op: "delete", key: vmKey(name) });
  const own = reservationsOfVm(ledger, name);
  for (const reservation of own) endReservation(ledger, draft, reservation, now);
  for (const mac of vm?.macs ?? []) unlabel(ledger, draft, mac, name);
  for (const { ip } of own) {
    const lease = ledger.lease(ip);
    if (lease === undefined || !isOfGuest(lease) || !isStatic(lease) || isFloating(lease)) continue;
    if (hasLostPort(ledger, lease)) draft.release(lease, now, "vm-deleted");
    else draft.put({ ...drafted(draft, lease), endsWithPort: true });
  }
  for (const floating of ledger.reservations.floatingOf(name)) {
    const members = floating.members?.filter((member) => member !== name) ?? [];
    if (members.length === 0) endReservation(ledger, draft, floating, now);
    else draft.changes.push(putReservation({ ...floating, members }));
  }
  return draft.decision(draft.changes.length > 0);
}

/**
 * For a VM that was shut down: ends its DHCP leases, and removes a record that holds only its name and MACs. A static
 * lease ends with the VM's port. Returns the released addresses.
 */
export function decideReleaseVm(
  ledger: Ledger,
  name: string,
  { now }: DecisionTime,
  macs = macsOfVm(ledger, name),
): Decision<readonly Ip[]> {
  const draft = new Draft(ledger);
  const held = macs.flatMap((mac) => ledger.heldByGuest(mac));
  const stays = (lease: GuestLease): boolean => isStatic(lease) && !isAbsent(ledger, lease);
  const leases = held.filter((lease) => !stays(lease));
  for (const lease of held.filter(stays))
    if (lease.endsWithPort !== true) draft.put({ ...lease, endsWithPort: true });
  for (const lease of leases) draft.release(lease, now, "vm-deleted");
  const kept = reservationsOfVm(ledger, name).length + ledger.reservations.floatingOf(name).length;
  const record = ledger.vms.get(name);
  if (kept === 0 && record?.sources.length === 0 && !record.policy)
    draft.changes.push({ op: "delete", key: vmKey(name) });
  // Without its leases, a record of `attach` would end, and the VM would start open next time.
  if (record?.transient && restricts(record.policy)) {
    const { transient: _transient, ...lasting } = record;
    draft.changes.push(putVm(lasting));
  }
  return draft.decision(leases.map(({ ip }) => ip));
}

/** An interface with a new MAC keeps its address. The old MAC's lease ends when the new one asks and the old one is absent. */
function moveReservation({ reservations }: Ledger, draft: Draft, from: Mac, to: Mac): void {
  const reservation = reservations.of({ kind: "mac", name: from });
  const holder = { kind: "mac", name: to } as const;
  if (reservation === undefined || reservations.of(holder) !== undefined) return;
  draft.changes.push(
    { op: "delete", key: reservationKey(reservation.holder) },
    putReservation({ ...reservation, holder }),
  );
}

function unlabel(ledger: Ledger, draft: Draft, mac: Mac, name: string): void {
  for (const held of ledger.heldByGuest(mac)) {
    const lease = drafted(draft, held);
    const { vmID, ...guest } = lease.guest ?? {};
    if (vmID === name) draft.put({ ...lease, guest });
  }
}

/** The lease with the changes that the draft has made to it so far. */
function drafted({ changes }: Draft, held: GuestLease): GuestLease {
  const leases = changes.flatMap((change) =>
    change.op === "put" && change.record.kind === "lease" ? [change.record.lease] : [],
  );
  return leases.filter(isOfGuest).findLast(({ ip }) => ip === held.ip) ?? held;
}

const macOfOther = (mac: Mac, other: string): BrokerError =>
  new BrokerError("invalid-request", `${mac} already belongs to the VM ${JSON.stringify(other)}`, {
    hint: `give each VM its own MAC, or take the MACs from that record: cocoon-net vm set ${shellWord(other)} --mac ''`,
  });

const tooManyMacs = (name: string): BrokerError =>
  new BrokerError(
    "invalid-request",
    `the VM ${JSON.stringify(name)} has reached the limit of ${MAX_LIST} MACs`,
    {
      hint: `list the MACs that it still uses: cocoon-net vm set ${shellWord(name)} --mac <macs>`,
    },
  );
