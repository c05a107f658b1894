// The part of a VM that moves with its address: its record and its reservation.

import type { Ip, Mac } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { isOfGuest } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { putReservation, putVm, reservationKey, vmKey } from "#core/ledger/record.ts";
import { type ReservationHolder, describeHolder } from "#core/ledger/reservations.ts";
import { STATIC_UNTIL, isStatic } from "#core/ledger/static-lease.ts";
import type { VmRecord } from "#core/ledger/vm-records.ts";
import { userOf, vmNameOf } from "#core/ledger/vm.ts";
import { policyPart } from "#core/policy/policy.ts";
import type { DecisionTime } from "#core/time.ts";
import { Draft } from "./decision-draft.ts";
import { type Decision, unchanged } from "./effects.ts";
import { supersede } from "./static-address.ts";
import { decideSetVm, reservationsOfVm } from "./vm-record.ts";

type Holder = Exclude<ReservationHolder, { kind: "floating" }>;

export interface CarriedVm {
  readonly record?: VmRecord | undefined;
  /** The holder of the address's reservation. A reservation of the cluster moves by its name instead. */
  readonly reservation?: Holder | undefined;
  /** The VM uses the address without DHCP. */
  readonly isStatic?: boolean | undefined;
}

/** Undefined where the address has neither a record nor a reservation. `mac` is that of its lease. */
export function carriedWith(ledger: Ledger, ip: Ip, mac: Mac | undefined): CarriedVm | undefined {
  const { holder, cluster } = ledger.reservations.at(ip) ?? {};
  if (holder?.kind === "floating") return undefined;
  const user = holder?.kind === "mac" ? holder.name : mac;
  const lease = ledger.lease(ip);
  // Cocoon's VM may have its policy by name alone.
  const named = ledger.vms.get((lease && vmNameOf(lease)) ?? "");
  const record =
    (holder?.kind === "vm" ? ledger.vms.get(holder.name) : user && ledger.vms.ofMac(user)) ??
    (named?.policy ? named : undefined);
  if (record === undefined && holder === undefined) return undefined;
  return {
    record: record && withoutPorts(record),
    reservation: cluster ? undefined : holder,
    isStatic: lease && isStatic(lease),
  };
}

/** A port is a link of this node. */
function withoutPorts({ ports: _ports, ...record }: VmRecord): VmRecord {
  return record;
}

/** For the old node, once the store has the VM. The record stays while another of the VM's interfaces needs it. */
export function decideLeave(ledger: Ledger, ip: Ip, carried: CarriedVm): Decision<void> {
  const draft = new Draft(ledger);
  const reservation = ledger.reservations.at(ip);
  if (reservation !== undefined && carried.reservation !== undefined)
    draft.changes.push({ op: "delete", key: reservationKey(reservation.holder) });
  const record = carried.record && ledger.vms.get(carried.record.name);
  if (record === undefined) return draft.decision(undefined);
  const { name, macs } = record;
  const isFloating = ledger.reservations.floatingOf(name).length > 0;
  const { mac = macs[0], since: at = 0 } = ledger.lease(ip) ?? {};
  // `status` finds by this that a VM of a floating address has left.
  if (isFloating && mac !== undefined)
    draft.changes.push({ op: "put", record: { kind: "affinity", affinity: { mac, ip, at } } });
  const isNeeded =
    macs.some((one) => ledger.heldByGuest(one).length + ledger.containersOfMac(one).length > 0) ||
    ledger.names.ofName(name).some((other) => other.state === "leased" && record.policy) ||
    reservationsOfVm(ledger, name).some((other) => other.ip !== ip) ||
    isFloating;
  if (isNeeded) return draft.decision(undefined);
  // The name is this node's only evidence when the VM wakes here again.
  draft.changes.push(
    reservation?.cluster ? putVm({ ...record, sources: [] }) : { op: "delete", key: vmKey(name) },
  );
  return draft.decision(undefined);
}

/**
 * Adds the record to what this node has recorded of the VM, as a hypervisor's hook does before the VM arrives. Returns why it did not.
 * `isNamed`: the host has named the VM here, so it may have other MACs than before.
 */
export function decideTakeRecord(
  ledger: Ledger,
  { name, macs, sources, policy, transient }: VmRecord,
  isNamed: boolean,
): Decision<string | undefined> {
  const own = ledger.vms.get(name) ?? { macs: [], sources: [], transient };
  if (!isNamed && own.macs.length > 0 && !own.macs.some((mac) => macs.includes(mac)))
    return unchanged(`another VM on this node has the name ${name}`);
  if (isNamed && sources.length === 0) return unchanged(undefined);
  const { outcome, changes } = decideSetVm(ledger, {
    name,
    macs: isNamed ? own.macs : [...macs, ...own.macs],
    sources: [...sources, ...own.sources],
    ...policyPart(policy),
    transient: transient && own.transient,
  });
  return { ...unchanged(outcome instanceof BrokerError ? outcome.message : undefined), changes };
}

/** Reserves the address as it was on the old node. A reservation that this node has already stays. Returns why it did not. */
export function decideTakeHolder(
  ledger: Ledger,
  ip: Ip,
  holder: Holder,
  record: VmRecord | undefined,
): Decision<string | undefined> {
  const { reservations, vms } = ledger;
  const lease = ledger.lease(ip);
  const mac = record?.macs[0] ?? lease?.mac;
  const first = vms.get(holder.name)?.macs[0];
  // The name may be another VM's here, which must not get the address.
  const isNameTaken = holder.kind === "vm" && first !== undefined && first !== mac;
  const wanted = isNameTaken ? mac && ({ kind: "mac", name: mac } as const) : holder;
  if (wanted === undefined) return unchanged(`another VM on this node has the name ${holder.name}`);
  const other = reservations.of(wanted) ?? reservations.at(ip);
  if (other?.ip === ip && other.holder.name === wanted.name) return unchanged(undefined);
  if (other !== undefined)
    return unchanged(`this node reserves ${other.ip} for ${describeHolder(other.holder)}`);
  const user = lease?.state === "leased" && { lastUser: userOf(lease.owner) };
  return { ...unchanged(undefined), changes: [putReservation({ ip, holder: wanted, ...user })] };
}

/** A static address has no end, as long as it is reserved. */
export function decideKeepStatic(ledger: Ledger, ip: Ip): Decision<void> {
  const draft = new Draft(ledger);
  const lease = ledger.lease(ip);
  const isReserved = ledger.reservations.at(ip) !== undefined;
  if (isReserved && lease !== undefined && isOfGuest(lease) && !isStatic(lease))
    draft.put({ ...lease, until: STATIC_UNTIL });
  return draft.decision(undefined);
}

/** The MAC uses `ip`, so its earlier leases on this node end. Unless they are `unused` on its present port, it may still hold them. */
export function decideSupersede(
  ledger: Ledger,
  mac: Mac,
  ip: Ip,
  { now }: DecisionTime,
  unused: boolean,
): Decision<void> {
  const draft = new Draft(ledger);
  for (const held of ledger.heldByGuest(mac).filter((one) => one.ip !== ip))
    if (unused) draft.release(held, now, "moved");
    else supersede(draft, held, now);
  return draft.decision(undefined);
}
