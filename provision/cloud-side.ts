// The cloud's side of a node: how far provisioning came, and what the cloud shows otherwise than pool.json.

import { toBrokerError } from "#core/errors.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { CloudOptions, Difference } from "./cloud.ts";
import { withCloud } from "./clouds.ts";
import { compareWithCloud } from "./difference.ts";

/** A person waits for it; a cloud that is slower is told as not reached. */
export const CLOUD_PATIENCE_MS = 10_000;

export interface CloudSide {
  readonly platform: string;
  /** State of provisioning; `unrecorded` for a pool of the Go version, `unreadable` for a damaged journal. */
  readonly state: string;
  readonly degraded: readonly string[];
  readonly differences: readonly Difference[];
  /** Why the cloud could not be read. */
  readonly unread?: string;
}

/** `undefined` for a node without a cloud. Never throws: what else is known must be shown. */
export async function readCloudSide(
  pool: PoolFile | undefined,
  options: CloudOptions,
  interrupted: AbortSignal,
): Promise<CloudSide | undefined> {
  if (pool === undefined || pool.platform === "local") return undefined;
  const { platform } = pool;
  const late = AbortSignal.timeout(CLOUD_PATIENCE_MS);
  const signal = AbortSignal.any([interrupted, late]);
  let side: CloudSide = { platform, state: "unreadable", degraded: [], differences: [] };
  try {
    const { state = "unrecorded", degraded = [] } = provisioningOf(pool) ?? {};
    side = { ...side, state, degraded };
    const differences = await withCloud(platform, options, (cloud) =>
      compareWithCloud(cloud, pool, signal),
    );
    return { ...side, differences };
  } catch (thrown) {
    const unread = late.aborted
      ? `${platform} did not finish answering within ${CLOUD_PATIENCE_MS / 1_000} s; try again, or leave it out with --no-cloud`
      : toBrokerError(thrown).message;
    return { ...side, unread };
  }
}
