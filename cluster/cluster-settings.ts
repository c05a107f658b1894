// The cluster's own settings: made once, read by every node, changed without leaving a node outside.

import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  isSingle,
  prefixAddress,
} from "#core/address/prefix.ts";
import { rangesFault, strandedBy } from "#core/cluster/cluster-ranges.ts";
import type { Block } from "#core/cluster/membership.ts";
import { type ReclaimRules, USUAL_RULES } from "#core/cluster/reclaim-rules.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { listFirst } from "#core/first-few.ts";
import { isCloud } from "#core/platforms.ts";
import type { Keys } from "./keys.ts";
import type { CentralStore } from "./central-store.ts";
import { clusterPrefixFault } from "./ipv6-prefix.ts";
import { keepPoolsOffBlocks } from "./pools-apart.ts";
import { type ClusterConfig, readClusterConfig, valueIn, writeClusterConfig } from "./records.ts";
import { beginRecovery } from "./recovery.ts";
import { readBlocks } from "./registration.ts";
import { settle } from "./settle.ts";
import type { Entry, Revision } from "./store.ts";
import { understood } from "./understood.ts";

/** Nodes that one message names. */
const MAX_NAMED = 8;

/** Throws `invalid-request` for settings that nobody could read, and for ranges that no node could live in. */
export function checkSettings(config: ClusterConfig): void {
  const read = readClusterConfig(writeClusterConfig(config));
  if ("fault" in read)
    throw new BrokerError("invalid-request", read.fault, {
      hint: "cocoon-net cluster show prints the current settings",
    });
  const fault = rangesFault(config) ?? clusterPrefixFault(config);
  if (fault !== undefined)
    throw new BrokerError("invalid-request", fault.reason, { hint: fault.hint });
}

/** Throws `not-confirmed` where there is a cluster already, whatever its settings are. */
export async function refuseSecond({ store, keys }: CentralStore): Promise<void> {
  const [entry] = await store.get([keys.config]);
  if (entry !== undefined) throw second(keys);
}

/** Throws `not-confirmed` where there is a cluster by now or pools were moved meanwhile, and like {@link keepPoolsOffBlocks}. */
export async function createCluster(
  central: CentralStore,
  config: ClusterConfig,
  claims: readonly string[] = [],
): Promise<void> {
  const { store, keys } = central;
  const apart = await keepPoolsOffBlocks(central, config.parents, claims);
  const value = writeClusterConfig(config);
  const conditions = [{ key: keys.config, is: "absent" }, ...apart.conditions] as const;
  const changes = [
    { key: keys.config, value },
    ...apart.changes,
    ...(await beginRecovery(central, config.thresholds)),
  ];
  const outcome = await settle(store, conditions, changes);
  if (outcome.made) return;
  await refuseSecond(central);
  throw moved();
}

/** What the cluster's ranges have beyond those before. */
export const addedRanges = (before: ClusterConfig, after: ClusterConfig): readonly Prefix[] =>
  after.parents.filter((range) => !before.parents.some((old) => containsPrefix(old, range)));

const moved = (): BrokerError =>
  new BrokerError("stale-call", "pools or the cluster's settings were changed meanwhile", {
    hint: "check them with cocoon-net cluster show, then run this command again",
  });

const second = (keys: Keys): BrokerError =>
  new BrokerError(
    "not-confirmed",
    `there is a cluster already: ${keys.shown(keys.config)} exists, and was not changed`,
    { hint: "use cocoon-net cluster show or cocoon-net cluster edit" },
  );

export interface StoredConfig {
  readonly config: ClusterConfig;
  readonly entry: Entry;
}

/** Throws `unknown-lease` where there is no cluster, `store-refused` where its settings make no sense. */
export async function readCluster({ store, keys }: CentralStore): Promise<StoredConfig> {
  const [entry] = await store.get([keys.config]);
  const config = understood(keys, entry, readClusterConfig);
  if (entry !== undefined && config !== undefined) return { config, entry };
  throw new BrokerError(
    "unknown-lease",
    `there is no cluster: ${keys.shown(keys.config)} is missing`,
    {
      hint: "create one with cocoon-net cluster init, or correct the prefix in --store",
    },
  );
}

/** The usual ones where nobody can read the settings: whoever registers is told what is wrong with them. */
export async function readRules({ store, keys }: CentralStore): Promise<ReclaimRules> {
  const [entry] = await store.get([keys.config]);
  return valueIn(entry, readClusterConfig) ?? USUAL_RULES;
}

/** Throws `address-unavailable` with the blocks that would lie outside the ranges or in a reserved one, or would lose their route. */
export function refuseStranding(
  before: ClusterConfig,
  after: ClusterConfig,
  blocks: readonly Block[],
): void {
  refuseUnrouting(before, after, blocks);
  const stranded = strandedBy(before, after, blocks);
  if (stranded.length === 0) return;
  throw new BrokerError(
    "address-unavailable",
    `the new ranges would leave out ${inWords(stranded)}; nothing was changed`,
    { hint: "keep the ranges that contain nodes; cocoon-net nodes lists the blocks in use" },
  );
}

/** A moved address is reached only by the nodes' own routes: a route for its subnet leads to the wrong node. */
function refuseUnrouting(
  before: ClusterConfig,
  after: ClusterConfig,
  blocks: readonly Block[],
): void {
  if (before.routes !== true || after.routes === true || isCloud(before.platform)) return;
  const singles = blocks.filter(({ prefix }) => isSingle(prefix));
  if (singles.length === 0) return;
  const commands = singles.slice(0, MAX_NAMED).map(({ prefix }) => {
    const home = blocks.find((one) => !isSingle(one.prefix) && containsPrefix(one.prefix, prefix));
    return home && `cocoon-net move ${prefixAddress(prefix)} --to ${home.node}`;
  });
  const homeless = commands.includes(undefined)
    ? ["an address whose subnet has no node stays until its own node is forgotten"]
    : [];
  throw new BrokerError(
    "address-unavailable",
    `without routes, moved addresses would be cut off: ${inWords(singles)}; nothing was changed`,
    {
      hint: `stop their VMs or migrate them back, then return each address to its subnet's node: ${[...commands.flatMap((one) => one ?? []), ...homeless].join("; ")}`,
    },
  );
}

function inWords(blocks: readonly Block[]): string {
  const named = blocks.map(({ prefix, node }) => `${formatPrefix(prefix)} of ${node}`);
  return listFirst(named, MAX_NAMED);
}

/** Throws like {@link refuseStranding} and {@link keepPoolsOffBlocks}, and `stale-call` when another client changed the settings first. */
export async function editCluster(
  central: CentralStore,
  stored: StoredConfig,
  after: ClusterConfig,
  claims: readonly string[] = [],
): Promise<void> {
  const { store, keys } = central;
  const { config: before, entry } = stored;
  refuseStranding(before, after, await readBlocks(store, keys));
  const value = writeClusterConfig(after, entry.value);
  const revision = await replaceSettings(central, stored, { config: after, value }, claims);
  // Later registrations use the new settings. A node that registered just before may lie outside them.
  const blocks = await readBlocks(store, keys);
  const stranded = strandedBy(before, after, blocks);
  if (stranded.length === 0) return;
  const written = { config: after, entry: { ...entry, value, revision } };
  await replaceSettings(central, written, { config: before, value: entry.value }).catch(
    (thrown: unknown) => {
      throw new BrokerError(
        "address-unavailable",
        `the settings are changed, but they leave out ${inWords(stranded)}, which came at the same moment. The old settings could not be restored: ${toBrokerError(thrown).message}`,
        { hint: "such a node keeps its block; check the ranges with cocoon-net cluster show" },
      );
    },
  );
  refuseStranding(before, after, blocks);
}

/** A range that returns is checked like a new one: a pool or a claim may have taken it meanwhile. */
async function replaceSettings(
  central: CentralStore,
  { config: before, entry }: StoredConfig,
  { config, value }: { readonly config: ClusterConfig; readonly value: string },
  claims: readonly string[] = [],
): Promise<Revision> {
  const { store, keys } = central;
  const apart = await keepPoolsOffBlocks(central, addedRanges(before, config), claims);
  const conditions = [{ key: keys.config, is: entry.revision }, ...apart.conditions];
  const outcome = await settle(store, conditions, [{ key: keys.config, value }, ...apart.changes]);
  if (!outcome.made) throw moved();
  return outcome.revision;
}
