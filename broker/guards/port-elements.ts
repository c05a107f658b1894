// Translates the state of ports and MACs into set elements, and back after a restart. Pure.

import { type Mac, ipFamily } from "#core/address/address.ts";
import type { Occupant, Placement, PortTable } from "#core/bridge/port-table.ts";
import { type Lease, isOfGuest } from "#core/ledger/lease.ts";
import { isCocoonVm, isFoundInNamespace } from "#core/ledger/vm.ts";
import { SECOND } from "#core/time.ts";
import type { CniPort } from "#broker/bridge/cni-ports.ts";
import type { BridgePort } from "#broker/bridge/links.ts";
import { fieldsOf, guardSets as sets, twinSets } from "#broker/node/guard-sets.ts";
import type { SetName } from "#broker/node/port-kernel.ts";
import type { SetElement } from "./guard-tables.ts";

export const element = (set: SetName, ...fields: readonly (string | number)[]): SetElement => ({
  set,
  key: fields.join(" . "),
});

/** `servedOn` is the port that passes the MAC's addresses. */
export function macElements(
  table: PortTable,
  mac: Mac,
  servedOn: number | undefined,
  leases: readonly Lease[],
): SetElement[] {
  const elements: SetElement[] = [];
  const holder = table.facts(servedOn ?? table.holder(mac) ?? 0);
  // The peer of an attached veth is not the VM, unless it has the VM's MAC.
  if (holder !== undefined && (table.tiedMac(holder.index) ?? mac) === mac)
    elements.push(element(sets.taken, mac), element(sets.macs, holder.name, mac));
  const placement = table.placement(mac);
  if (placement !== undefined) {
    const { port, first, departedAt = 0 } = placement;
    elements.push(element(sets.placements, mac, port, first, Math.ceil(departedAt / SECOND) >>> 0));
  }
  const port = table.facts(servedOn ?? 0)?.name;
  const isStopped =
    port === undefined && placement !== undefined && placement.departedAt === undefined;
  if (isStopped && leases.some(isOfGuest)) elements.push(element(sets.stopped, mac));
  for (const { ip, owner } of leases) {
    if (port === undefined) elements.push(element(sets.waiting, mac, ip));
    else {
      elements.push(element(sets.addresses, port, mac, ip));
      // A container may change its MAC and keep its address.
      if (owner?.kind !== "container") elements.push(element(sets.leased, ip));
    }
  }
  return elements;
}

/** `elsewhere`: a port of another bridge. `vm`: checked. `open`: a container's port, or not classified yet. */
export type PortRole = "elsewhere" | "vm" | "open";

export function portElements(table: PortTable, port: number, role: PortRole): SetElement[] {
  const elements: SetElement[] = [];
  const occupant = table.occupant(port);
  if (occupant !== undefined)
    elements.push(element(sets.occupants, port, occupant.epoch, occupant.first));
  const name = table.facts(port)?.name;
  if (name === undefined) return elements;
  if (role === "elsewhere")
    elements.push(element(sets.elsewhere, name), element(sets.unlimited, name));
  if (role === "vm") elements.push(element(sets.guarded, name));
  const hasMac = table.isOccupied(port) || table.tiedMac(port) !== undefined;
  if (role === "vm" && hasMac) elements.push(element(sets.occupied, name));
  return elements;
}

/**
 * Ties the addresses that CNI gave to a veth's namespace to that port. A VM may send from no others, unless another allocator
 * serves this interface. No element names a MAC, because Cocoon changes the peer's after the ADD.
 */
export function cniElements(link: BridgePort, behind: CniPort, usesDhcp: boolean): SetElement[] {
  const [{ name }, { leases }] = [link, behind];
  const own = ownLeases(link, behind);
  const ofFamily = (set: SetName, { ip }: Lease): SetName =>
    ipFamily(ip) === 4 ? set : (twinSets.get(set) ?? set);
  return [
    ...own.map((lease) => element(ofFamily(sets.leased, lease), lease.ip)),
    ...leases.map((lease) => element(ofFamily(sets.podAddresses, lease), name, lease.ip)),
    ...(isConfined(link, behind, usesDhcp) ? [element(sets.confined, name)] : []),
  ];
}

const ownLeases = ({ peer }: BridgePort, { leases }: CniPort): CniPort["leases"] =>
  leases.filter(({ owner }) => owner.ifname === peer?.ifname);

/** Whether the port passes only the CNI addresses of its VM. */
export const isConfined = (link: BridgePort, behind: CniPort, usesDhcp: boolean): boolean =>
  behind.isVm && (ownLeases(link, behind).length > 0 || behind.leases.length === 0 || usesDhcp);

export function readOccupant(key: string): [number, Occupant] {
  const [port, epoch, first] = fieldsOf(key);
  return [Number(port), { epoch: Number(epoch), first: first as Mac }];
}

export function readPlacement(key: string): [Mac, Placement] {
  const [mac, port, first, second] = fieldsOf(key);
  const departedAt = second === "0" ? undefined : Number(second) * SECOND;
  return [mac as Mac, { port: Number(port), first: first as Mac, departedAt }];
}

/** Includes the pods that had their address before the broker came. */
export function isPod(lease: Lease | undefined): boolean {
  if (lease?.state !== "leased" || ipFamily(lease.ip) !== 4) return false;
  return isFoundInNamespace(lease) || (lease.owner.kind === "container" && !isCocoonVm(lease));
}
