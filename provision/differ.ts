// One difference between pool.json and the cloud, and who puts it right: init mends what init made, an adopted node is its maker's.

import type { PoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Difference, DifferenceTopic } from "./cloud.ts";

/** Nothing where both say the same. */
export const differ = (
  what: string,
  recorded: string,
  found: string,
  hint: string,
  topic?: DifferenceTopic,
): readonly Difference[] =>
  recorded === found
    ? []
    : [{ what, recorded, found, hint, ...(topic === undefined ? {} : { topic }) }];

/** Throws `invalid-config` for a journal that cannot be read. */
export const isAdopted = (pool: PoolFile): boolean => provisioningOf(pool)?.state === "adopted";

export const remedyOf = (pool: PoolFile): string =>
  isAdopted(pool)
    ? "correct it by hand, then check with cocoon-net adopt --verify"
    : "run cocoon-net init again";
