// pool.json as the grower changes it: never while init or teardown is half done, and with the broker behind it.

import { type Prefix, singlePrefix } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import { isOfPool } from "#core/space/pool.ts";
import { SECOND } from "#core/time.ts";
import { furtherPrefixes, isSamePrefix } from "#core/holdings/holdings.ts";
import { freeIn, takenIn } from "#core/holdings/use.ts";
import type { TakenPrefixes } from "#core/space/space.ts";
import type { PoolRecord } from "#cluster/growth/growth-saga.ts";
import { type PoolPaths, changePoolFile } from "#state/change-pool-file.ts";
import { addressesOf } from "#state/interface-addresses.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { editHoldings, holdingsOf } from "#state/pool-holdings.ts";
import { pause } from "#broker/task.ts";
import type { InterfaceRecord } from "./interface-supply.ts";

/** The broker follows its file within this time, as a rule at once. */
const TAKEN_UP = 30 * SECOND;
const LOOK = SECOND / 20;

export interface GivenPool {
  readonly pool: Pool;
  readonly space: TakenPrefixes;
}

export function poolRecord(paths: PoolPaths, given: GivenPool, signal: AbortSignal): PoolRecord {
  return {
    async read() {
      const pool = await readPoolFile(paths.poolFile);
      return checked(pool, paths);
    },
    async edit(change) {
      let concerned: readonly Prefix[] = [];
      let open: readonly Prefix[] = [];
      await changePoolFile(paths, (found) => {
        const before = checked(found, paths);
        const after = editHoldings(change)(before);
        concerned = [before, after].flatMap((file) => furtherPrefixes(holdingsOf(file)));
        open = furtherPrefixes(holdingsOf(after), ({ state }) => state === "open");
        return { ...after, updatedAt: new Date().toISOString() };
      });
      const isTakenUp = (): boolean =>
        concerned.every((block) => {
          const ranges = given.pool.sets.flat().filter(({ subnet }) => isSamePrefix(subnet, block));
          return open.some((one) => isSamePrefix(one, block))
            ? ranges.length > 0
            : freeIn(given.space, { ...given.pool, sets: [ranges] }) === 0;
        });
      await until(isTakenUp, paths, signal);
    },
  };
}

/** The same for the addresses of a node's interfaces. */
export function interfaceRecord(
  paths: PoolPaths,
  given: GivenPool,
  signal: AbortSignal,
): InterfaceRecord {
  return {
    read: () => poolRecord(paths, given, signal).read(),
    async edit(change) {
      const found = await changePoolFile(paths, (pool) => change(checked(pool, paths)));
      const pool = checked(found, paths);
      const listed = new Set(pool.ips);
      const known = (provisioningOf(pool)?.attachments ?? []).flatMap(addressesOf);
      const isTakenUp = (): boolean =>
        known.every(
          (ip) =>
            listed.has(ip) === isOfPool(given.pool, ip) ||
            takenIn(given.space, singlePrefix(ip)) > 0,
        );
      await until(isTakenUp, paths, signal);
      return pool;
    },
  };
}

async function until(
  isTakenUp: () => boolean,
  { poolFile }: PoolPaths,
  signal: AbortSignal,
): Promise<void> {
  for (let waited = 0; waited < TAKEN_UP && !isTakenUp(); waited += LOOK) {
    await pause(LOOK, signal);
    signal.throwIfAborted();
  }
  if (isTakenUp()) return;
  throw new BrokerError("system-failure", `the broker has not applied ${poolFile}`, {
    hint: "its log says what is wrong with the file",
  });
}

function checked(pool: PoolFile | undefined, { poolFile }: PoolPaths): PoolFile {
  const state = provisioningOf(pool)?.state;
  if (pool !== undefined && state !== "provisioning" && state !== "removing") return pool;
  throw new BrokerError("provisioning-unfinished", `${poolFile} is being created or removed`, {
    hint: "finish cocoon-net init or teardown by running it again",
  });
}
