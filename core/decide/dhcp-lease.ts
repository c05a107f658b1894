// Builds the record of a DHCP lease.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { GuestDetails, GuestLease, Lease } from "#core/ledger/lease.ts";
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
  const { mac, ip, seconds, guest, vmID, cocoon = held?.cocoon } = request;
  const renewed = held?.ip === ip ? held : undefined;
  // A VM's lease never becomes a probe's. A probe's becomes an ordinary one when its MAC asks on another port.
  const wasProbe = held !== undefined && isProbe(held);
  const probe = request.probe === true && (held === undefined || wasProbe);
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
    until: now + (probe ? PROBE_GRACE : seconds * 1_000),
    ...(details === undefined ? {} : { guest: details }),
    ...(cocoon === undefined ? {} : { cocoon }),
  };
}
