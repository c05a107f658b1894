// `vm attach` and `vm detach` as decisions: a port, its MAC and its lease enter and leave the ledger together.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import type { GuestLease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, putVm, vmKey } from "#core/ledger/record.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import { NO_LINK, type PortId, type VmPort, type VmRecord } from "#core/ledger/vm-records.ts";
import { policyPart } from "#core/policy/policy.ts";
import { placeOfFamily } from "#core/space/pool.ts";
import type { DecisionTime } from "#core/time.ts";
import { exhausted } from "./attach-refusals.ts";
import { hasAvailable } from "./capacity.ts";
import { chooseAddress, cursorName } from "./choose-address.ts";
import { Draft } from "./decision-draft.ts";
import { leaseFor } from "./dhcp-lease.ts";
import { type Decision, unchanged } from "./effects.ts";
import { obstacleTo, preferred } from "./guest-address.ts";
import { type Applicant, recordUse, reservationFor } from "./reserve.ts";
import { type Nic, type NicRequest, type PortSite, chooseNic, isFromAttach } from "./vm-nic.ts";
import { attachedOtherwise, cannotGive, hasOtherReservation } from "./vm-port-refusals.ts";
import { decideSetVm } from "./vm-record.ts";

export interface AttachVmRequest extends NicRequest {
  /** The lease time. The lease is extended for as long as the port exists. */
  readonly seconds: number;
}

export interface AttachedNic {
  readonly mac: Mac;
  /** 0 for the VM's first interface. */
  readonly nic: number;
  /** Undefined for an incoming VM. */
  readonly ip: Ip | undefined;
  /** The interface had no lease of this address before. */
  readonly isNewLease: boolean;
}

/** A name from `attach` counts for reservations as one from Cocoon does. */
export const applicantOfNic = (name: string, { mac, macs }: Nic): Applicant => ({
  owner: { kind: "guest", mac },
  mac,
  cocoon: { id: name, name, nic: macs.indexOf(mac) },
});

export function decideAttachVm(
  ledger: Ledger,
  pool: Pool,
  request: AttachVmRequest,
  site: PortSite,
  { now }: DecisionTime,
): Decision<AttachedNic | BrokerError> {
  const { name, seconds } = request;
  const before = ledger.vms.get(name);
  const policy = request.policy ?? before?.policy;
  const nic = chooseNic(ledger, request, site);
  if (nic instanceof BrokerError) return unchanged(nic);
  const { mac, formerMac } = nic;
  const recorded = nic.isRepeat ? [] : recordPort(ledger, request, nic);
  if (recorded instanceof BrokerError) return unchanged(recorded);
  const draft = new Draft(ledger);
  draft.changes.push(...recorded);
  if (nic.isRepeat && before !== undefined && policy !== undefined && policy !== before.policy)
    draft.changes.push(putVm({ ...before, policy }));
  for (const lease of formerMac === undefined ? [] : ledger.heldByGuest(formerMac))
    draft.release(lease, now, "replaced");
  const outcome = { mac, nic: nic.macs.indexOf(mac), ip: undefined, isNewLease: false };
  if (request.incoming === true) return draft.decision(outcome);

  const ip = addressFor(ledger, pool, request, nic);
  if (ip instanceof BrokerError) {
    const isFull = ip.code === "pool-exhausted" && !hasAvailable(ledger, pool);
    const port = request.port.name;
    return unchanged(ip, isFull ? [{ event: "pool.exhausted", pool: pool.name, name, port }] : []);
  }
  const held = ledger.heldByGuest(mac).find((lease) => lease.ip === ip);
  if (held === undefined || !nic.isRepeat) {
    for (const other of ledger.heldByGuest(mac))
      if (other !== held) draft.release(other, now, "moved");
    const lease = leaseFor(draft, pool, { mac, ip, seconds, vmID: name }, held, now);
    const { owner } = lease;
    draft.put({ ...lease, ...policyPart(policy) });
    // A reservation by MAC has just moved to the new MAC, and needs no last user.
    const reservation = ledger.reservations.at(ip);
    if (reservation?.holder.kind === "vm") draft.changes.push(...recordUse(reservation, ip, owner));
    draft.events.push({ event: "lease.bound", ip, owner, pool: pool.name, renewed: !!held });
  }
  if (ledger.lease(ip)?.state !== "leased") {
    const cursor = { name: cursorName(pool, placeOfFamily(pool, 4)), ip };
    draft.changes.push({ op: "put", record: { kind: "cursor", cursor } });
  }
  if (pool.routed) draft.route(ip, mac);
  return draft.decision({ ...outcome, ip, isNewLease: held === undefined });
}

function recordPort(
  ledger: Ledger,
  { name, port, policy }: NicRequest,
  { mac, macs }: Nic,
): readonly Change[] | BrokerError {
  const before = ledger.vms.get(name);
  const named = decideSetVm(ledger, { name, macs });
  if (named.outcome instanceof BrokerError) return named.outcome;
  const broughtMac = isFromAttach(before, mac) || before?.macs.includes(mac) !== true;
  const others = (before?.ports ?? []).filter((one) => one.mac !== mac && macs.includes(one.mac));
  const vm: VmRecord = {
    ...(before ?? { name, sources: [], transient: true }),
    ...(policy !== undefined && { policy }),
    macs,
    ports: [...others, { ...port, mac, broughtMac }],
  };
  return [...named.changes, putVm(vm)];
}

/** The first of these: the address of a repeated call, the requested one, the reserved one, the interface's last, the next free. */
function addressFor(ledger: Ledger, pool: Pool, request: NicRequest, nic: Nic): Ip | BrokerError {
  const { name, port, ip: asked } = request;
  const { mac, formerMac } = nic;
  const leaseOf = (one: Mac | undefined): GuestLease | undefined =>
    one && ledger.heldByGuest(one).find(({ ip }) => isServed(ledger, pool, ip));
  const own = (leaseOf(mac) ?? leaseOf(formerMac))?.ip;
  if (nic.isRepeat && own !== undefined)
    return (asked ?? own) === own ? own : attachedOtherwise(name, port.name, own);
  const reserved = (
    reservationFor(ledger, applicantOfNic(name, nic)) ??
    (formerMac && ledger.reservations.of({ kind: "mac", name: formerMac }))
  )?.ip;
  // Like a runtime that names its address, the VM may have it while it cools.
  const obstacle = (ip: Ip): string | undefined =>
    ip === own
      ? undefined
      : obstacleTo(ledger, pool, mac, ip, ip === reserved || !ledger.reservations.at(ip));
  if (asked !== undefined) {
    if (reserved !== undefined && reserved !== asked) return hasOtherReservation(asked, reserved);
    const why = obstacle(asked);
    return why === undefined ? asked : cannotGive(asked, why);
  }
  if (reserved !== undefined && obstacle(reserved) === undefined) return reserved;
  const place = placeOfFamily(pool, 4);
  return (
    own ??
    preferred(ledger, pool, mac, undefined) ??
    chooseAddress(ledger, pool, place, [])?.ip ??
    exhausted(ledger, pool, pool.sets[place] ?? [])
  );
}

/** Ends the leases of these ports, and removes what `attach` recorded for them. Returns the released addresses. */
export function decideDetachVm(
  ledger: Ledger,
  name: string,
  isMeant: (port: VmPort) => boolean,
  { now }: DecisionTime,
): Decision<readonly Ip[]> {
  const vm = ledger.vms.get(name);
  const detached = vm?.ports?.filter(isMeant) ?? [];
  if (vm === undefined || detached.length === 0) return unchanged([]);
  const draft = new Draft(ledger);
  const leases = detached.flatMap(({ mac }) => ledger.heldByGuest(mac));
  for (const lease of leases) draft.release(lease, now, "vm-deleted");
  const ports = vm.ports?.filter((port) => !isMeant(port)) ?? [];
  const macs = vm.macs.filter((mac) => !detached.some((one) => one.mac === mac && one.broughtMac));
  draft.changes.push(
    vm.transient && ports.length === 0
      ? { op: "delete", key: vmKey(name) }
      : putVm({ ...vm, macs, ports }),
  );
  return draft.decision(leases.map(({ ip }) => ip));
}

/** Records that the links of these ports were deleted, so that a new link with the same index is not the VM's. */
export function decideDeletedPorts(
  ledger: Ledger,
  ids: readonly Omit<PortId, "name">[],
): Decision<void> {
  const found = ids.flatMap((id) => ledger.vms.atPort(id) ?? []);
  const deleted = new Set(found.map(({ port }) => port));
  const marked = (port: VmPort): VmPort => (deleted.has(port) ? { ...port, index: NO_LINK } : port);
  const draft = new Draft(ledger);
  for (const vm of new Set(found.map((one) => one.vm)))
    draft.changes.push(putVm({ ...vm, ports: (vm.ports ?? []).map(marked) }));
  return draft.decision(undefined);
}

/** Whether only `attach` has written the record, and the VM has neither a port nor a lease any more. */
export const isAbandoned = (
  ledger: Ledger,
  vm: VmRecord,
  site: Pick<PortSite, "exists">,
): boolean =>
  vm.transient === true &&
  !vm.ports?.some((port) => site.exists(port)) &&
  vm.macs.every((mac) => ledger.heldByGuest(mac).length === 0);

/** Removes those of the records that are abandoned. */
export function decideEndAbandoned(
  ledger: Ledger,
  names: Iterable<string>,
  site: Pick<PortSite, "exists">,
): Decision<void> {
  const draft = new Draft(ledger);
  for (const name of names) {
    const vm = ledger.vms.get(name);
    if (vm !== undefined && isAbandoned(ledger, vm, site))
      draft.changes.push({ op: "delete", key: vmKey(name) });
  }
  return draft.decision(undefined);
}
