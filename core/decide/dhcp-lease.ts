// Builds the record of a DHCP lease.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { type GuestDetails, type GuestLease, type Lease, dhcp6End } from "#core/ledger/lease.ts";
import { PROBE_CLIENT_ID, isProbe } from "#core/ledger/probe.ts";
import { leasePoolOf } from "#core/ledger/static-hosts.ts";
import { PROBE_GRACE } from "#core/limits.ts";
import type { Millis } from "#core/time.ts";
import type { Draft } from "./decision-draft.ts";
import type { Sender } from "./sender.ts";

interface LeaseRequest extends Sender {
  readonly mac: Mac;
  readonly ip: Ip;
  readonly seconds: number;
  readonly guest?: GuestDetails;
  readonly vmID: string | undefined;
}

/** `held` is the MAC's lease until now. */
export function leaseFor(
  draft: Draft,
  pool: Pool,
  request: LeaseRequest,
  held: Lease | undefined,
  now: Millis,
): GuestLease {
  const { mac, ip, seconds, ipv6, vmID, cocoon = held?.cocoon } = request;
  const renewed = held?.ip === ip ? held : undefined;
  // A VM's lease never becomes a probe's. A probe's becomes an ordinary one when its MAC asks on another port.
  const wasProbe = held !== undefined && isProbe(held);
  const probe = request.probe === true && (held === undefined || wasProbe);
  // DHCPv4 tells more about a guest than DHCPv6 does.
  const guest = ipv6 === true && renewed?.guest !== undefined ? undefined : request.guest;
  const sent = guest ?? (wasProbe ? undefined : renewed?.guest);
  const told = probe ? { ...sent, clientId: PROBE_CLIENT_ID } : sent;
  const details = vmID === undefined ? told : { ...told, vmID };
  return {
    ip,
    pool: leasePoolOf(pool, ip),
    state: "leased",
    owner: { kind: "guest", mac },
    mac,
    routed: pool.routed,
    sequence: renewed?.sequence ?? draft.nextSequence(),
    since: renewed?.since ?? now,
    ...(probe ? { until: now + PROBE_GRACE } : lifetimes(renewed, ipv6, now, seconds * 1_000)),
    ...(details === undefined ? {} : { guest: details }),
    ...(cocoon === undefined ? {} : { cocoon }),
    ...(held?.policy === undefined ? {} : { policy: held.policy }),
  };
}

/** Neither protocol shortens what the other has granted. DHCPv6 also leaves a static or adopted lease as it is. */
function lifetimes(
  renewed: Lease | undefined,
  ipv6: boolean | undefined,
  now: Millis,
  duration: Millis,
): Pick<GuestLease, "until" | "dhcp6" | "adopted"> {
  const end6 = dhcp6End(renewed);
  const since = renewed?.since ?? now;
  if (ipv6 !== true)
    return end6 > now
      ? { until: Math.max(now + duration, end6), dhcp6: { duration: end6 - since, isAlone: false } }
      : { until: now + duration };
  const isAlone = renewed === undefined || renewed.dhcp6?.isAlone === true;
  return {
    until: Math.max(now + duration, renewed?.until ?? 0),
    dhcp6: { duration: Math.max(now + duration, end6) - since, isAlone },
    ...(renewed?.adopted && { adopted: true }),
  };
}

/** DHCPv6 never takes such a lease to another address: the VM's IPv4 traffic would stop until it renews. */
export const isUsedByIpv4 = (lease: Lease | undefined): boolean =>
  lease !== undefined && lease.dhcp6?.isAlone !== true;
