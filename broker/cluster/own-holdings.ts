// What a member records in the store about its pool.

import { type Prefix, singlePrefix } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { availableIn } from "#core/decide/capacity.ts";
import { furtherPrefixes, hostedAddresses, isInService } from "#core/holdings/holdings.ts";
import { countCooling, countQuarantined } from "#core/ledger/handed-over.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { isOfPool, poolSize } from "#core/space/pool.ts";
import type { NodeRecord } from "#cluster/records.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

/** As `status` counts on the node, but for offers. */
export const usageOf = (
  ledger: Ledger,
  pool: Pool,
): Pick<NodeRecord, "size" | "used" | "available"> => ({
  size: Number(pool.sets.reduce((sum, set) => sum + poolSize(set), 0n)),
  used:
    ledger.count(pool.name, "leased") + countCooling(ledger, pool) + countQuarantined(ledger, pool),
  available: Number(availableIn(ledger, pool)),
});

/** An address that is leaving stays listed for a moment after the pool has let it go. */
export const furtherOf = (file: PoolFile, pool: Pool): readonly Prefix[] => [
  ...furtherPrefixes(holdingsOf(file), isInService),
  ...hostedAddresses(holdingsOf(file))
    .filter((ip) => isOfPool(pool, ip))
    .map(singlePrefix),
];
