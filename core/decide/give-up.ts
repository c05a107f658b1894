// RELEASE and DECLINE of one family. The lease ends only when the VM has given up the addresses of both.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { type GuestLease, dhcp6End } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { putLease } from "#core/ledger/record.ts";
import type { DecisionTime } from "#core/time.ts";
import { isUsedByIpv4 } from "./dhcp-lease.ts";
import { type Decision, unchanged } from "./effects.ts";
import { decideDecline, decideGuestRelease } from "./vm.ts";

export interface GivenUp {
  readonly mac: Mac;
  /** The IPv4 address, also where DHCPv6 gives up its twin. */
  readonly ip: Ip;
  readonly ipv6?: boolean;
}

export function decideDhcpRelease(
  ledger: Ledger,
  { mac, ip, ipv6 }: GivenUp,
  moment: DecisionTime,
): Decision<void> {
  const lease = leaseOf(ledger, mac, ip);
  if (ipv6 === true && lease !== undefined && isUsedByIpv4(lease)) return withoutIpv6(lease);
  const until = dhcp6End(lease);
  if (ipv6 !== true && lease?.dhcp6 !== undefined && until > moment.now)
    return replaced({ ...lease, until, dhcp6: { ...lease.dhcp6, isAlone: true } });
  return decideGuestRelease(ledger, mac, ip, moment, "dhcp-release");
}

/** A conflict of the twin must not take a working IPv4 address from the VM. */
export function decideDhcpDecline(
  ledger: Ledger,
  pool: Pool,
  { mac, ip, ipv6 }: GivenUp,
  moment: DecisionTime,
): Decision<unknown> {
  const lease = leaseOf(ledger, mac, ip);
  if (ipv6 !== true || lease === undefined || !isUsedByIpv4(lease))
    return decideDecline(ledger, pool, mac, ip, moment);
  const reason = `another station on the bridge uses the IPv6 twin of ${ip}; the VM keeps ${ip}`;
  return { ...withoutIpv6(lease), events: [{ event: "dhcp.refused", mac, reason }] };
}

const leaseOf = (ledger: Ledger, mac: Mac, ip: Ip): GuestLease | undefined =>
  ledger.heldByGuest(mac).find((held) => held.ip === ip);

const withoutIpv6 = ({ dhcp6, ...lease }: GuestLease): Decision<void> =>
  dhcp6 === undefined ? unchanged(undefined) : replaced(lease);

const replaced = (lease: GuestLease): Decision<void> => ({
  ...unchanged(undefined),
  changes: [putLease(lease)],
});
