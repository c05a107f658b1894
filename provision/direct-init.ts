// Directs init from what was asked for to a pool that can be used; whoever calls it only shows what happens.

import { formatPrefix } from "#core/address/prefix.ts";
import { capabilitiesOf } from "#core/platforms.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { CloudOptions, Goal } from "./cloud.ts";
import { detectPlatform, requireIdentity, withCloud } from "./clouds.ts";
import { failure } from "./errors.ts";
import { type InitRequest, goalOf, settingsOf } from "./goal.ts";
import { type InitResult, type PreparedInit, prepareInit } from "./init.ts";
import { refuseIpv6Prefix } from "./ipv6-prefix.ts";
import type { CloudPlan } from "./plan.ts";
import { withRecorded } from "./recorded-choices.ts";
import type { SagaReport } from "./saga.ts";

/** What init works on: the node's record, and the lock that keeps another init, adopt and teardown away from it. */
export interface InitPorts extends CloudOptions {
  readonly read: () => Promise<PoolFile | undefined>;
  readonly save: (pool: PoolFile) => Promise<void>;
  readonly lock: () => Promise<Disposable>;
  /** Absent where there is no cluster. */
  readonly inCluster?: ClusterPlace | undefined;
  readonly now: () => number;
  readonly signal: AbortSignal;
}

/** The place of a node that has no pool yet. */
export interface ClusterPlace {
  /** Makes the goal with the subnet that is the node's own from now on. */
  take(goalWith: (subnet: string) => Goal): Promise<Goal>;
  /** The run has failed: gives the subnet back if the cloud has nothing of it. Never rejects. */
  leave(): Promise<void>;
}

export interface InitView {
  /** Shows that something takes its time. */
  progress<Result>(text: string, work: () => Promise<Result>): Promise<Result>;
  /** Shows the plan before anything is changed; throws to keep it from being made. */
  planned(plan: CloudPlan, pool: PreparedInit["pool"]): Promise<void> | void;
  readonly report: SagaReport;
}

/** `undefined` for a dry run, which takes no lock: it changes nothing, and the state folder may not exist. */
export async function directInit(
  asked: InitRequest & { readonly dryRun: boolean },
  { environment, read, save, lock, inCluster, now, signal }: InitPorts,
  view: InitView,
): Promise<InitResult | undefined> {
  const existing = await read();
  const request = withRecorded(asked, existing);
  const platform = await view.progress(
    "asking the metadata servers",
    async () => request.platform ?? existing?.platform ?? detectPlatform({ environment }, signal),
  );
  if (platform === "local")
    throw failure(
      "unsupported-platform",
      "init is for clouds; platform local needs nothing from one",
      "use cocoon-net adopt --platform local --subnet <cidr> --manage-iptables",
    );
  if (
    request.poolSize === "auto" &&
    capabilitiesOf(platform).growth === "blocks" &&
    inCluster === undefined
  )
    throw failure(
      "unsupported-platform",
      `on ${platform} --pool-size auto is for members of a cluster: further blocks are the cluster's`,
      "name the cluster's store with --store, or give a number (docs/cluster.md)",
    );
  // Before the first step in the cloud, which would else be made for a block of another node.
  const place = existing === undefined ? inCluster : undefined;
  const goalWith = (asking: string | undefined): Goal => {
    const wanted = goalOf({ ...request, subnet: asking }, existing);
    const subnet = formatPrefix(wanted.subnet);
    const pool = { blocks: [], ...existing, ...settingsOf(request), platform, subnet };
    refuseIpv6Prefix(pool, existing?.ipv6Prefix, request.bridge);
    return wanted;
  };
  const goal = (await place?.take(goalWith)) ?? goalWith(request.subnet);
  const running = withCloud(platform, { environment }, async (cloud) => {
    using _held = request.dryRun ? undefined : await lock();
    const prepared = await view.progress("reading the cloud", async () =>
      prepareInit(cloud, {
        goal,
        settings: settingsOf(request),
        identity: await requireIdentity(cloud, signal),
        // Read again under the lock: another run may just have ended.
        record: { pool: request.dryRun ? existing : await read(), save },
        now,
        signal,
      }),
    );
    await view.planned(prepared.plan, prepared.pool);
    if (request.dryRun) return undefined;
    return await prepared.run(view.report);
  });
  try {
    return await running;
  } catch (thrown) {
    if (!request.dryRun) await place?.leave();
    throw thrown;
  }
}
