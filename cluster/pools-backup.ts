// Reads and replaces the pools, claims, allocations and VIPs of a central store. The keys of the cluster's nodes are not touched.

import { BrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { outermost } from "#core/address/prefix.ts";
import type { CentralStore } from "./central-store.ts";
import { parseBlock } from "./keys.ts";
import { refuseOverlap } from "./pools-apart.ts";
import { claimsAmong } from "./range-claims.ts";
import { pagesOf } from "./read-all.ts";
import { readClusterConfig, valueIn } from "./records.ts";
import { settle } from "./settle.ts";
import { type KeyChange, MAX_OPERATIONS, MAX_TRANSACTION, MAX_VALUE } from "./store.ts";

/** These keys are relative to the store's root. */
export const OBJECT_PREFIXES: readonly string[] = ["pools/", "claims/", "allocs/", "vips/"];
/** Changes with every write of an object. */
export const LATEST = "guards/latest";
/** Present from the start of a restore to its end. Servers write nothing meanwhile, since the allocations are incomplete. */
export const RESTORING = "guards/restoring";

const CATCH_UP_LIMIT = 60 * SECOND;

/** Stored texts by their relative keys. */
export type PoolRecords = ReadonlyMap<string, string>;

export const isObjectKey = (key: string): boolean =>
  OBJECT_PREFIXES.some((prefix) => key.startsWith(prefix));

export const restoreUnfinished = (): BrokerError =>
  new BrokerError("store-unavailable", "a restore of the pools has not finished", {
    hint: "wait for cocoon-net store restore, or run it again if it was interrupted",
  });

/** The pages may be of different moments. */
export async function readPoolRecords({ store, keys }: CentralStore): Promise<Map<string, string>> {
  const records = new Map<string, string>();
  for (const prefix of OBJECT_PREFIXES)
    for await (const { entries } of pagesOf(store, `${keys.root}/${prefix}`))
      for (const { key, value } of entries) records.set(key.slice(keys.root.length + 1), value);
  return records;
}

/** The records at one moment, while servers keep writing: the changes made during the read are applied on top. */
export async function snapshotPools(central: CentralStore): Promise<PoolRecords> {
  const { store } = central;
  const root = `${central.keys.root}/`;
  const { revision } = await store.range(root + LATEST, { limit: 1 });
  const records = await readPoolRecords(central);
  const [latest, restoring] = await store.get([root + LATEST, root + RESTORING]);
  if (restoring !== undefined) throw restoreUnfinished();
  if (latest === undefined || latest.revision <= revision) return records;
  for await (const seen of store.watch(root, revision, AbortSignal.timeout(CATCH_UP_LIMIT))) {
    if ("restart" in seen) break;
    for (const change of seen.changes) {
      const key = change.key.slice(root.length);
      if (change.revision > latest.revision || !isObjectKey(key)) continue;
      if ("value" in change) records.set(key, change.value);
      else records.delete(key);
    }
    if (seen.revision >= latest.revision) return records;
  }
  throw new BrokerError(
    "store-unavailable",
    "no backup was made: the store did not report the changes made while it was read",
    {
      hint: "run the command again",
    },
  );
}

/** Throws `address-unavailable` if a pool among the records overlaps the ranges or blocks of this store's cluster, and no claim among them holds these. */
export async function checkAgainstCluster(
  { store, keys }: CentralStore,
  records: PoolRecords,
): Promise<void> {
  const [entry] = await store.get([keys.config]);
  const blocks = [...(valueIn(entry, readClusterConfig)?.parents ?? [])];
  for await (const { entries } of pagesOf(store, keys.blocks()))
    blocks.push(...entries.flatMap(({ key }) => parseBlock(key.slice(keys.blocks().length)) ?? []));
  const outer = outermost(blocks);
  const pools = [...records].filter(([key]) => key.startsWith("pools/"));
  refuseOverlap(
    pools.map(([key, value]) => ({ name: key.slice("pools/".length), value })),
    outer,
    claimsAmong(records, outer),
  );
}

/** Takes many transactions. If it is interrupted, servers refuse all changes until it has been run again. */
export async function replacePools(central: CentralStore, records: PoolRecords): Promise<void> {
  const { store, keys } = central;
  const at = (key: string): string => `${keys.root}/${key}`;
  const guards = [at(LATEST), keys.poolsGuard].map((key) => ({ key, value: "{}" }));
  const begun = await settle(store, [], [...guards, { key: at(RESTORING), value: "{}" }]);
  const write = async (changes: readonly KeyChange[]): Promise<void> => {
    if (
      begun.made &&
      (await settle(store, [{ key: at(RESTORING), is: begun.revision }], [...guards, ...changes]))
        .made
    )
      return;
    throw new BrokerError("store-refused", "another restore has taken over", {
      hint: "wait for it to finish",
    });
  };
  const present = await readPoolRecords(central);
  // Every pool is rewritten, so a server that has not yet seen the restore cannot allocate from it.
  const changes = [
    ...present
      .keys()
      .filter((key) => !records.has(key))
      .map((key) => ({ key: at(key) })),
    ...records
      .entries()
      .filter(([key, value]) => key.startsWith("pools/") || present.get(key) !== value)
      .map(([key, value]) => ({ key: at(key), value })),
  ];
  for (const batch of batchesOf(changes, MAX_OPERATIONS - guards.length)) await write(batch);
  // A node may have taken a block before the pools were there.
  await checkAgainstCluster(central, records);
  await write([{ key: at(RESTORING) }]);
}

function* batchesOf(changes: readonly KeyChange[], most: number): Generator<readonly KeyChange[]> {
  let batch: KeyChange[] = [];
  let bytes = 0;
  for (const change of changes) {
    batch.push(change);
    bytes += Buffer.byteLength(change.value ?? "");
    if (batch.length < most && bytes < MAX_TRANSACTION - 2 * MAX_VALUE) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}
