// Gives a node its addresses from a cloud: plan, journaled steps, read-back, and the pool that can be used.

import { formatPrefix } from "#core/address/prefix.ts";
import { type PoolFile, blankPool } from "#state/pool-file.ts";
import {
  type Provisioning,
  heldText,
  isPublished,
  provisioningOf,
  withProvisioning,
} from "#state/provisioning-journal.ts";
import type { Cloud, Goal, Published } from "./cloud.ts";
import { failure } from "./errors.ts";
import { refuse } from "./node-subnet.ts";
import { type ProvisioningRun, begunProvisioning, journalIn, scopeOf } from "./node-record.ts";
import { type CloudPlan, pendingSteps } from "./plan.ts";
import { type SagaReport, refuseUnfinished, runSaga } from "./saga.ts";

/** What pool.json takes from flags as it is. */
export interface PoolSettings {
  readonly dnsServers: readonly string[];
  readonly dropInternalAccess: boolean;
  /** CIDR notation. */
  readonly dropCIDRs: readonly string[];
  /** Absent where nobody agreed now: what was recorded before stays. */
  readonly makeDefault?: true;
  /** Absent: the recorded prefix stays. Undefined: it is removed. */
  readonly ipv6Prefix?: string | undefined;
  /** Absent: the recorded value stays. */
  readonly ipv6DropInbound?: boolean;
  readonly ipv6AllowGaps?: readonly string[];
}

export interface InitInput extends ProvisioningRun {
  readonly goal: Goal;
  readonly settings: PoolSettings;
}

export interface PreparedInit {
  readonly plan: CloudPlan;
  /** As recorded, and as it will be as far as that is known: new addresses are the cloud's to choose. */
  readonly pool: { readonly before: PoolFile | undefined; readonly after: PoolFile };
  /** Makes the plan's steps. Throws what stopped it; running init again goes on from there. */
  run(report: SagaReport): Promise<InitResult>;
}

export interface InitResult {
  readonly pool: PoolFile;
  /** Why there is less than was asked for; empty when all is there. */
  readonly degraded: readonly string[];
}

/** Reads the cloud and plans; changes nothing. Throws when the node's pool is another one. */
export async function prepareInit<Observed, Work>(
  { platform, access, rules }: Cloud<Observed, Work>,
  input: InitInput,
): Promise<PreparedInit> {
  const { goal, identity, record, now, signal } = input;
  refuseOther(platform, input);
  const { nodeName, subnet, securityGroups, project, inherits } = goal;
  const observe = (provisioning: Provisioning | undefined) => {
    const about = { nodeName, subnet, securityGroups, project, provisioning, inherits };
    return access.observe(scopeOf(identity, record.pool, about), signal);
  };
  const recorded = provisioningOf(record.pool);
  const observed = await observe(recorded);
  const plan = rules.planInit(goal, observed);
  const finish = async (
    draft: PoolFile,
    begun: Provisioning,
    found: Published,
    short: readonly string[],
  ) => {
    const degraded = [...new Set([...short, ...found.degraded])];
    const isKnown = inherits !== undefined || isPublished(record.pool);
    const isEmptied = goal.movable && isKnown && record.pool?.ips?.length === 0;
    if (found.ips.length === 0 && !isEmptied)
      throw failure(
        "cloud-limit",
        `no address could be obtained for ${draft.subnet}: ${degraded.join("; ") || "the cloud shows none"}`,
        "remove the cause and run cocoon-net init again, or undo it with cocoon-net teardown",
      );
    const pool = publishedPool(draft, begun, found, degraded);
    await record.save(pool);
    return { pool, degraded };
  };
  const draft = draftOf(platform, input);
  const poolSize = plan.poolSize ?? goal.poolSize;
  return {
    plan,
    pool: {
      before: record.pool,
      after: { ...draft, ips: draft.ips?.slice(0, poolSize) },
    },
    async run(report) {
      const state = isPublished(record.pool) ? "degraded" : "provisioning";
      const begun = {
        ...begunProvisioning(input, state),
        node: identity,
        poolSize,
        ...(goal.movable ? { movable: true as const } : {}),
        growing: goal.growing ? (true as const) : undefined,
      };
      if (pendingSteps(plan).length === 0)
        return finish(draft, begun, rules.publish(goal, observed), []);
      const journal = journalIn(draft, begun, record);
      await journal.save(begun);
      const { steps } = plan;
      const short = await runSaga({ steps, access, identity, journal, report, now, signal });
      const after = await observe(journal.current);
      const left = rules.planInit(goal, after);
      if (short.length === 0) refuseUnfinished(left);
      return finish(draft, journal.current, rules.publish(goal, after), short);
    },
  };
}

function refuseOther(platform: string, { goal, identity, record: { pool } }: InitInput): void {
  if (pool === undefined) return;
  const teardown = "run cocoon-net teardown first, then init again";
  if (pool.platform !== platform)
    throw refuse(`this node's pool was made for platform ${pool.platform}`, teardown);
  if (pool.subnet !== formatPrefix(goal.subnet))
    throw refuse(
      `this node already has the pool ${pool.subnet}, not ${formatPrefix(goal.subnet)}`,
      `keep --subnet ${pool.subnet}, or ${teardown}`,
    );
  const recorded = provisioningOf(pool);
  if (recorded?.state === "adopted")
    throw refuse(
      "this node's pool was adopted; init does not take over resources that it did not create",
      teardown,
    );
  if (recorded?.state === "removing")
    throw failure(
      "provisioning-unfinished",
      "a teardown of this node was interrupted",
      "run cocoon-net teardown again, then init",
    );
  // What was made under a name is found by it: under another one it would be nobody's.
  if (recorded !== undefined && pool.nodeName !== goal.nodeName)
    throw refuse(
      `this node's pool was made for the name ${pool.nodeName}, not ${goal.nodeName}`,
      `give --node-name ${pool.nodeName}, or ${teardown}`,
    );
  const before = recorded?.node["instance"];
  if (before !== undefined && before !== identity.instance)
    throw failure(
      "cloud-conflict",
      `pool.json was made on instance ${before}, and this is ${identity.instance}`,
      "if this disk is a copy, remove the state folder and run init with a --subnet of its own",
    );
}

/** What is written before the first call: no address yet, unless an earlier run has published some. */
const draftOf = (platform: PoolFile["platform"], input: InitInput): PoolFile => ({
  ...blankPool,
  ...input.record.pool,
  platform,
  nodeName: input.goal.nodeName,
  subnet: formatPrefix(input.goal.subnet),
  gateway: input.goal.gateway,
  ...input.settings,
  updatedAt: new Date(input.now()).toISOString(),
});

function publishedPool(
  draft: PoolFile,
  begun: Provisioning,
  found: Published,
  degraded: readonly string[],
): PoolFile {
  const { primaryNIC, secondaryNICs, ips, eniIDs, subnetID, aliasRangeName } = found;
  return withProvisioning(
    { ...draft, primaryNIC, secondaryNICs, ips, eniIDs, subnetID, aliasRangeName },
    {
      ...begun,
      state: degraded.length === 0 ? "complete" : "degraded",
      vpcCIDRs: found.vpcCIDRs,
      attachments: found.attachments,
      degraded: degraded.map(heldText),
    },
  );
}
