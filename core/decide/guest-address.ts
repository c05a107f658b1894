// Which addresses a DHCP client may have, and which of them it should get first.

import { type Family, type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { type CocoonVm, type ContainerLease, type Lease, isOfGuest } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import { isFloating } from "#core/ledger/static-lease.ts";
import { hasSpare } from "./capacity.ts";
import { type Applicant, reservationFor } from "./reserve.ts";

export const applicantOf = (sender: {
  readonly mac: Mac;
  readonly cocoon?: CocoonVm | undefined;
}): Applicant => ({
  owner: { kind: "guest", mac: sender.mac },
  mac: sender.mac,
  cocoon: sender.cocoon,
});

/** Whether the MAC has a lease or a reservation. */
export const isKnownMac = (ledger: Ledger, pool: Pool, mac: Mac): boolean =>
  ledger.heldByGuest(mac).some(({ ip }) => ipFamily(ip) === 4 && isServed(ledger, pool, ip)) ||
  containerOf(ledger, pool, mac, 4) !== undefined ||
  ledger.foundWithMac(mac).length > 0 ||
  reservationFor(ledger, applicantOf({ mac })) !== undefined;

/** Whether an address is reserved by name for a VM that does not run. */
export const awaitsNamedVm = (
  ledger: Ledger,
  pool: Pool,
  vms: { isPresent(mac: Mac): boolean },
): boolean =>
  Iterator.from(ledger.reservations.all()).some(({ ip, holder }) => {
    if (holder.kind !== "vm" || !isServed(ledger, pool, ip)) return false;
    const lease = ledger.lease(ip);
    if (lease === undefined || lease.state === "cooling") return true;
    return isOfGuest(lease) && !vms.isPresent(lease.mac);
  });

/** The CNI lease with this MAC in this pool. Leases on another bridge do not count. */
export const containerOf = (
  ledger: Ledger,
  pool: Pool,
  mac: Mac,
  family: Family,
): ContainerLease | undefined =>
  ledger
    .containersOfMac(mac)
    .find(({ ip }) => ipFamily(ip) === family && isServed(ledger, pool, ip));

/** The guest's reserved address, if the guest can have it now. Otherwise it gets an ordinary address rather than none. */
export function reservedAddress(
  ledger: Ledger,
  pool: Pool,
  mac: Mac,
  cocoon: CocoonVm | undefined,
): Ip | undefined {
  const ip = reservationFor(ledger, applicantOf({ mac, cocoon }))?.ip;
  if (ip === undefined || containerOf(ledger, pool, mac, 4) !== undefined) return undefined;
  return obstacleTo(ledger, pool, mac, ip, true) === undefined ? ip : undefined;
}

/** The first that the guest may have: its open offer, an address it was found with, its last address, the requested one. */
export function preferred(
  ledger: Ledger,
  pool: Pool,
  mac: Mac,
  requested: Ip | undefined,
): Ip | undefined {
  const usable = (ip: Ip | undefined): Ip | undefined =>
    ip !== undefined && ipFamily(ip) === 4 && obstacleTo(ledger, pool, mac, ip) === undefined
      ? ip
      : undefined;
  const isUsable = ({ ip }: Lease): boolean => usable(ip) !== undefined;
  return (
    usable(ledger.offers.of(mac)?.ip) ??
    ledger.foundWithMac(mac).find(isUsable)?.ip ??
    ledger.cooledByGuest(mac).find(isUsable)?.ip ??
    usable(ledger.affinity(mac)?.ip) ??
    usable(requested)
  );
}

/**
 * The address that the MAC uses without a lease, if it may have it. A VM with a static IPv4 address still asks by DHCPv6. A lease
 * of another address would turn on its source check, and stop its IPv4 traffic.
 */
export const addressInUse = (ledger: Ledger, pool: Pool, mac: Mac): Ip | undefined =>
  Iterator.from(ledger.holders.addresses()).find(
    (ip) =>
      ledger.holders.of(ip).some(({ macs }) => macs.includes(mac)) &&
      obstacleTo(ledger, pool, mac, ip) === undefined,
  );

/** Why the MAC may not have the address; undefined when it may. The guest reads this text, so it names no other holder. */
export function obstacleTo(
  ledger: Ledger,
  pool: Pool,
  mac: Mac,
  ip: Ip,
  isReservedForIt = false,
): string | undefined {
  if (!isServed(ledger, pool, ip)) return "the address is not in the pool";
  const offer = ledger.offer(ip);
  if (offer !== undefined && offer.mac !== mac) return "the address is offered to another VM";
  const lease = ledger.lease(ip);
  if (lease?.state !== "leased" && ledger.isWithheld(ip))
    return "the address may belong to another node";
  if (!isReservedForIt && lease?.state !== "leased" && ledger.reservations.at(ip) !== undefined)
    return "the address is reserved for another VM";
  const isOwn = lease !== undefined && isOfGuest(lease) && lease.mac === mac;
  if (!isOwn && ledger.holders.rivalOf(ip, mac) !== undefined)
    return "the address is in use on another port";
  if (lease === undefined) return undefined;
  if (isFloating(lease)) return "the address is shared by other VMs";
  // An offer ends only the cooling: a failed commit may have brought the holder back.
  if ((isReservedForIt || offer !== undefined) && lease.state === "cooling") return undefined;
  if (lease.owner?.kind === "guest" && lease.owner.mac === mac && lease.state !== "quarantined")
    return undefined;
  if (lease.owner?.kind === "found" && lease.mac === mac) return undefined;
  return `the address is ${lease.state} for another owner`;
}

/** Whether taking the address would leave less than a tenth of the pool available. */
export const isOfLastTenth = (ledger: Ledger, pool: Pool, ip: Ip): boolean =>
  ledger.lease(ip)?.state !== "leased" &&
  (ledger.offer(ip) ?? ledger.reservations.at(ip)) === undefined &&
  !hasSpare(ledger, pool);
