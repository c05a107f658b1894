// Leases as the history records them. A lease is written once, when it ends; until then the ledger has it.

import type { Holding } from "#api/history.ts";
import type { Ip } from "#core/address/address.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Lease, describeOwner } from "#core/ledger/lease.ts";
import type { Change } from "#core/ledger/record.ts";
import type { Millis } from "#core/time.ts";
import { type PortOf, nameOf } from "#broker/api/views.ts";

export const holdingOf = (lease: Lease, ahead: Millis, portOf: PortOf): Holding => ({
  ip: lease.ip,
  kind: lease.owner?.kind ?? "found",
  owner: describeOwner(lease.owner),
  since: lease.since + ahead,
  name: nameOf(lease),
  hostname: lease.guest?.hostname,
  mac: lease.mac,
  port: lease.mac && portOf(lease.mac),
});

export function* presentHoldings(
  leases: readonly Lease[],
  describe: (lease: Lease) => Holding,
): Iterable<Holding> {
  for (const lease of leases) if (lease.state === "leased") yield describe(lease);
}

/** The leases that a commit ended. `inverses` are the changes that would undo it. */
export function endedBy(
  inverses: readonly (readonly Change[])[],
  ledger: Pick<Ledger, "lease">,
): Iterable<Lease> {
  const ended = new Map<`${Ip} ${number}`, Lease>();
  for (const change of inverses.flat()) {
    if (change.op !== "put" || change.record.kind !== "lease") continue;
    const before = change.record.lease;
    if (before.state !== "leased") continue;
    const now = ledger.lease(before.ip);
    if (now?.state !== "leased" || now.sequence !== before.sequence)
      ended.set(`${before.ip} ${before.sequence}`, before);
  }
  return ended.values();
}
