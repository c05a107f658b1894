// Copies what the port table knows about absent VMs into their leases, and ends the static leases of deleted VMs.

import type { Mac } from "#core/address/address.ts";
import { type Absence, hasPort } from "#core/ledger/absence.ts";
import type { GuestLease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { RETURN_TIME } from "#core/limits.ts";
import { type DecisionTime, type Millis, SECOND } from "#core/time.ts";
import { Draft } from "./decision-draft.ts";
import type { Decision } from "./effects.ts";

/** The absence that the lease should have. It is the lease's own object if that is up to date. */
function absenceOf({ ports }: Ledger, { mac, absence }: GuestLease): Absence | undefined {
  const placement = ports.placement(mac);
  if (placement === undefined) return absence;
  const since = placement.departedAt;
  if (since === undefined) return undefined;
  // A restart rounds the port table's times up to whole seconds.
  const isRecorded = absence?.state === "gone" && since - absence.since < SECOND;
  return isRecorded ? absence : { state: "gone", since };
}

/** Whether the VM's last known port has gone, by itself or with a reboot. */
export const isAbsent = ({ ports }: Ledger, { mac, absence }: GuestLease): boolean =>
  !hasPort(ports, mac) && (ports.placement(mac) ?? absence) !== undefined;

/** Without the source check, an absent static VM may have returned unseen. */
export const hasLostPort = (ledger: Ledger, lease: GuestLease): boolean =>
  ledger.ports.canBlock() && isAbsent(ledger, lease);

/** A VM that was released runs again with its reserved address. It may migrate, and its lease must then stay. */
const isRevived = ({ ports, reservations }: Ledger, { ip, mac }: GuestLease): boolean =>
  ports.isPresent(mac) && reservations.at(ip) !== undefined;

/** Whether {@link decideAbsences} would change the lease. */
export const isOutdated = (ledger: Ledger, lease: GuestLease): boolean =>
  absenceOf(ledger, lease) !== lease.absence ||
  (lease.endsWithPort === true && (hasLostPort(ledger, lease) || isRevived(ledger, lease)));

/** Brings the leases of these MACs in line with the port table. */
export function decideAbsences(
  ledger: Ledger,
  macs: Iterable<Mac>,
  { now }: DecisionTime,
): Decision<void> {
  const draft = new Draft(ledger);
  const departedAt = (mac: Mac): Millis => ledger.ports.placement(mac)?.departedAt ?? 0;
  // In this order, the ledger need not sort its gone VMs again.
  for (const mac of [...macs].sort((one, other) => departedAt(one) - departedAt(other)))
    for (const lease of ledger.heldByGuest(mac)) {
      if (!isOutdated(ledger, lease)) continue;
      const { absence: _recorded, endsWithPort, ...rest } = lease;
      const absence = absenceOf(ledger, lease);
      const ends = isRevived(ledger, lease) ? undefined : endsWithPort;
      if (ends && hasLostPort(ledger, lease)) draft.release(lease, now, "vm-deleted");
      else draft.put({ ...rest, ...(absence && { absence }), ...(ends && { endsWithPort: ends }) });
    }
  return draft.decision(undefined);
}

/** When the VM of an awaited lease counts as not returning. */
export const dueAt = ({ absence }: GuestLease): Millis =>
  (absence?.since ?? Infinity) + RETURN_TIME;

/**
 * For leases whose VMs were asked by ARP and stayed silent. An awaited VM becomes overdue, and a removed VM's lease ends.
 * A lease that has changed since the question stays as it is.
 */
export function decideSilent(
  ledger: Ledger,
  silent: Iterable<GuestLease>,
  { now }: DecisionTime,
): Decision<void> {
  const draft = new Draft(ledger);
  for (const lease of silent) {
    if (ledger.lease(lease.ip) !== lease || hasPort(ledger.ports, lease.mac)) continue;
    if (lease.endsWithPort === true) draft.release(lease, now, "vm-deleted");
    else draft.put({ ...lease, absence: { state: "overdue", since: now } });
  }
  return draft.decision(undefined);
}
