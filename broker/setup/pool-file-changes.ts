// pool.json as it is against pool.json as it is served: what only a restart of the broker would take up.

import { toBrokerError } from "#core/errors.ts";
import { poolChanges } from "#state/pool-changes.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { OVERRIDES } from "#config/pool-overrides.ts";

/** A reload applies these keys of pool.json. */
export const RELOADED = OVERRIDES.map(([, field]) => field);

/** In words, one for each difference; none when both are the same. */
export async function poolFileChanges(served: PoolFile, path: string): Promise<readonly string[]> {
  try {
    const found = await readPoolFile(path);
    if (found === undefined) return ["the file is gone"];
    return poolChanges(served, found).map(
      ({ name, from, to }) =>
        `${name}: ${to} in the file, ${from} served; ${RELOADED.some((part) => part === name) ? "reload" : "restart"} the broker to apply the file`,
    );
  } catch (thrown) {
    return [`not readable any more: ${toBrokerError(thrown).message}`];
  }
}
