// The machine as the node tells the cluster of it: whoever asks its cloud about it, or takes its place there, needs nothing else.

import { isCloud } from "#core/platforms.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { NodeRecord } from "./records.ts";

/** Nothing for a node in no cloud, and for an adopted one: what it has there is not ours to take away. */
export function machineOf(pool: PoolFile): Pick<NodeRecord, "machine" | "growing" | "movable"> {
  const { state, node = {}, growing = false, movable = false } = provisioningOf(pool) ?? {};
  if (!isCloud(pool.platform) || state === undefined || state === "adopted") return {};
  const { platform, subnetID, aliasRangeName } = pool;
  return { machine: { ...node, platform, subnetID, aliasRangeName }, growing, movable };
}
