// The addresses that have a holder, read from the state folder whether or not the broker runs.

import type { Ip } from "#core/address/address.ts";
import type { Config } from "#config/load.ts";
import { readLedger } from "#broker/stores/ledger-reading.ts";
import { decodeMirror } from "#broker/stores/mirror-rows.ts";
import { readBytes } from "#state/read-bounded.ts";

const MAX_LEASE_FILE_BYTES = 64 * 1_024 * 1_024;

/** `undefined` when a file is damaged, so that any address may be in use. */
export async function leasedAddresses(
  { ledgerPath, leaseFile }: Pick<Config, "ledgerPath" | "leaseFile">,
  now: number,
): Promise<ReadonlySet<Ip> | undefined> {
  const { ledger } = await readLedger(ledgerPath);
  if (ledger.condition === "damaged") return undefined;
  const leased = new Set<Ip>();
  for (const record of ledger.records)
    if (record.kind === "lease" && record.lease.state === "leased") leased.add(record.lease.ip);
    else if (record.kind === "reservation") leased.add(record.reservation.ip);
  if (ledger.condition !== "missing") return leased;
  // The Go version keeps its leases in leases.json alone.
  const bytes = await readBytes(leaseFile, MAX_LEASE_FILE_BYTES);
  if (bytes === undefined) return leased;
  const { entries, faults } = decodeMirror(bytes);
  for (const { ip, expiry } of entries) if (expiry > now) leased.add(ip);
  return faults.length === 0 ? leased : undefined;
}
