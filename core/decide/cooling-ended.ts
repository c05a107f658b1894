// The event for an address that a container requested while it cooled down after another holder.

import type { Ip } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { BusinessEvent } from "#core/events.ts";
import { type ContainerOwner, describeOwner, ownerKey } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Millis } from "#core/time.ts";

interface Requester {
  readonly owner: ContainerOwner;
  readonly pool: Pool;
  readonly sticky?: string;
}

export function coolingEnded(
  ledger: Ledger,
  { owner, pool, sticky }: Requester,
  ip: Ip,
  now: Millis,
): readonly BusinessEvent[] {
  const lease = ledger.lease(ip);
  if (lease?.state !== "cooling" || lease.until <= now) return [];
  const isOwn = lease.owner !== undefined && ownerKey(lease.owner) === ownerKey(owner);
  if (isOwn || (sticky !== undefined && lease.sticky === sticky)) return [];
  const last = describeOwner(lease.owner);
  return [{ event: "cooling.requested", ip, pool: pool.name, owner, last }];
}
