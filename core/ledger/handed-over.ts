// The record of an address that has moved to another node. It is stored as a quarantine, but is not one of this node's pool.

import type { Pool } from "#core/address/range.ts";
import { isOfPool } from "#core/space/pool.ts";
import type { Lease } from "./lease.ts";
import type { Ledger } from "./ledger.ts";

export const isHandedOver = (
  ledger: Ledger,
  pool: Pool,
  { ip, state, pool: name }: Lease,
): boolean =>
  state === "quarantined" &&
  name === pool.name &&
  !isOfPool(pool, ip) &&
  ledger.verdictOn(ip).code !== "draining";

/** How many addresses of the pool are quarantined. */
export function countQuarantined(ledger: Ledger, pool: Pool): number {
  let count = 0;
  for (const lease of ledger.quarantined(pool.name))
    if (!isHandedOver(ledger, pool, lease)) count++;
  return count;
}

/** How many addresses of the pool are cooling. Those of a draining or removed block will not be allocated again. */
export function countCooling(ledger: Ledger, pool: Pool): number {
  let count = 0;
  for (const { ip, pool: name } of ledger.cooling())
    if (name === pool.name && isOfPool(pool, ip)) count++;
  return count;
}
