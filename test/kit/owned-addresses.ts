// The real owner of a node's addresses, on a pool.json in a folder. The test supplies the set-up and the file events.

import { join } from "node:path";
import { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { createAddressOwner } from "#broker/addresses/owner.ts";
import { ServedAddresses } from "#broker/addresses/served-addresses.ts";
import { Health } from "#broker/telemetry/health.ts";
import { type PoolFile, writePoolFile } from "#state/pool-file.ts";

export async function ownedAddresses(
  stateDir: string,
  file: PoolFile,
  {
    setUp = async (): Promise<void> => undefined,
    ledger = new Ledger(),
    health = new Health(),
  } = {},
) {
  const poolFile = join(stateDir, "pool.json");
  const paths = { stateDir, poolFile, provisioningLockPath: join(stateDir, "provisioning.lock") };
  await writePoolFile(poolFile, file);
  const addresses = new ServedAddresses(file, () => ledger.leases());
  const troubles: string[] = [];
  let notify: ((event: string, name: string) => void) | undefined;
  let committed: ((changes: readonly Change[]) => void) | undefined;
  const owner = createAddressOwner({
    paths,
    addresses,
    setUp,
    follow(_folders, changed) {
      notify = changed;
      return true;
    },
    onCommit: (listener) => void (committed = listener),
    health,
    log: { warn: () => undefined },
    trouble: (_about, error) => void (error && troubles.push(error.message)),
  });
  return {
    paths,
    addresses,
    owner,
    health,
    troubles,
    fileEvent: () => notify?.("rename", "pool.json"),
    commit(...changes: Change[]) {
      ledger.apply(changes);
      committed?.(changes);
    },
  };
}
