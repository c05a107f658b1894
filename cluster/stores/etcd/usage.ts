// The size of etcd's database against its quota. etcd 3.6 reports the quota in Status; older releases only in /metrics.

import { BrokerError } from "#core/errors.ts";
import { remedyOf } from "#core/problems/table.ts";
import { type StoreUsage, isFilling } from "#cluster/store-usage.ts";
import type { EtcdAddress } from "./address.ts";
import { readMetrics } from "./metrics.ts";
import type { Response } from "./wire.ts";

/** etcd's own default, assumed where the quota cannot be read. */
const DEFAULT_QUOTA = 2 * 2 ** 30;
const REMEDY =
  "compact and defragment etcd, and start it with --auto-compaction-retention=1h (docs/store.md)";

type Sizes = Pick<Response<"Status">, "dbSize" | "dbSizeQuota">;

/** Remembers the quota, and reads it again before each warning: an operator may have raised it. */
export function usageReader(
  address: EtcdAddress,
): (status: Sizes) => Promise<StoreUsage | undefined> {
  let quota: number | undefined;
  return async ({ dbSize, dbSizeQuota }) => {
    const used = Number(dbSize);
    if (dbSizeQuota !== "0") quota = Number(dbSizeQuota);
    else if (quota === undefined || (quota > 0 && isFilling({ used, quota })))
      quota = await Promise.any(address.members.map((member) => readMetrics(address, member))).then(
        (metrics) => metrics.quota ?? DEFAULT_QUOTA,
        () => quota,
      );
    return usageOf(used, quota);
  };
}

/** For an etcd that refuses Status. Throws `unsupported` where /metrics does not tell either. */
export async function usageByMetrics(address: EtcdAddress): Promise<StoreUsage | undefined> {
  const asked = address.members.map(async (member) => {
    const { size, quota } = await readMetrics(address, member);
    if (size === undefined) throw new Error("no size");
    return usageOf(size, quota);
  });
  return Promise.any(asked).catch(() => {
    throw new BrokerError(
      "unsupported",
      "this etcd answers Status only to root, and its /metrics cannot be read",
      { hint: remedyOf("version/hidden").next },
    );
  });
}

/** A negative quota turns the limit off. */
const usageOf = (used: number, quota = 0): StoreUsage | undefined =>
  quota < 0 ? undefined : { used, quota: quota || DEFAULT_QUOTA, remedy: REMEDY };
