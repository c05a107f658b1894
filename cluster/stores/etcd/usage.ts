// The size of etcd's database against its quota. etcd 3.6 reports the quota in Status; older releases only in /metrics.

import { once } from "node:events";
import { type IncomingMessage, get as getPlain } from "node:http";
import { get as getSecure } from "node:https";
import { type Millis, SECOND } from "#core/time.ts";
import { type StoreUsage, isFilling } from "#cluster/store-usage.ts";
import type { EtcdAddress } from "./address.ts";
import { secretOf } from "./connect.ts";
import type { Response } from "./wire.ts";

/** etcd's own default, assumed where the quota cannot be read. */
const DEFAULT_QUOTA = 2 * 2 ** 30;
const LIMIT: Millis = 2 * SECOND;
const MAX_METRICS = 4 * 2 ** 20;
const QUOTA = /^etcd_server_quota_backend_bytes (\S+)\n/m;
const REMEDY =
  "compact and defragment etcd, and start it with --auto-compaction-retention=1h (docs/cluster.md)";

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
      quota = await Promise.any(address.members.map((member) => readQuota(address, member))).catch(
        () => quota,
      );
    // A negative quota turns the limit off.
    return (quota ?? 0) < 0 ? undefined : { used, quota: quota || DEFAULT_QUOTA, remedy: REMEDY };
  };
}

async function readQuota({ tls }: EtcdAddress, member: string): Promise<number> {
  const options = { agent: false, signal: AbortSignal.timeout(LIMIT) };
  const [ca, key, cert] = await Promise.all([tls?.ca, tls?.key, tls?.cert].map(secretOf));
  const request =
    tls === undefined
      ? getPlain(`http://${member}/metrics`, options)
      : getSecure(`https://${member}/metrics`, { ...options, ca, key, cert });
  // A later error also ends the body below.
  request.on("error", () => undefined);
  const [response]: IncomingMessage[] = await once(request, "response");
  let text = "";
  for await (const chunk of response ?? []) {
    text += String(chunk);
    const quota = Number(QUOTA.exec(text)?.[1]);
    if (!Number.isNaN(quota)) return quota;
    if (text.length > MAX_METRICS) break;
  }
  return DEFAULT_QUOTA;
}
