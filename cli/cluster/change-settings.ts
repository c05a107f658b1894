// cocoon-net cluster init and edit: the cluster's settings, each change shown before it is made.

import { randomUUID } from "node:crypto";
import type { Command } from "commander";
import { type Prefix, containsPrefix, formatPrefix } from "#core/address/prefix.ts";
import { useOfRanges } from "#core/cluster/cluster-ranges.ts";
import { type ReclaimRules, type Thresholds, USUAL_RULES } from "#core/cluster/reclaim-rules.ts";
import { BrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { NO_PREFIX, clusterPrefixOf, refuseOverlappingPrefix } from "#cluster/ipv6-prefix.ts";
import { keepPoolsOffBlocks } from "#cluster/pools-apart.ts";
import {
  addedRanges,
  checkSettings,
  createCluster,
  editCluster,
  readCluster,
  refuseSecond,
  refuseStranding,
} from "#cluster/cluster-settings.ts";
import { blockOfClaim } from "#cluster/range-claims.ts";
import type { ClusterConfig } from "#cluster/records.ts";
import { recoverySeconds } from "#cluster/recovery.ts";
import { readBlocks } from "#cluster/registration.ts";
import type { Context } from "#cli/context.ts";
import { warnOfClusterPrefix } from "#cli/ipv6-warnings.ts";
import { showAnswer } from "#cli/output.ts";
import { planInWords } from "#cli/plan-text.ts";
import { USUAL_LENGTH } from "#cli/prefix-options.ts";
import { thresholdsInWords } from "./threshold-text.ts";

interface Options {
  readonly parent?: readonly Prefix[];
  /** Each as `namespace/name`. */
  readonly claim?: readonly string[];
  readonly prefixLength?: number;
  readonly reserve?: readonly Prefix[];
  readonly platform?: string;
  readonly routes?: "on" | "off";
  readonly ipv6Prefix?: string;
  readonly reclaim?: ReclaimRules["reclaim"];
  readonly threshold?: Partial<Thresholds>;
  readonly dryRun?: boolean;
}

export async function initCluster(context: Context, command: Command): Promise<void> {
  const { parent = [], claim = [], dryRun = false, ...options }: Options = command.opts();
  if (parent.length + claim.length === 0)
    throw new BrokerError("invalid-request", "no range is given", {
      hint: "set --parent to the range that nodes get their blocks from, for example 172.20.0.0/16, or name a claim with --claim",
    });
  const given: ClusterConfig = {
    id: randomUUID(),
    parents: parent,
    prefixLength: options.prefixLength ?? USUAL_LENGTH,
    reserved: options.reserve ?? [],
    platform: options.platform ?? "local",
    routes: options.routes === undefined ? !isCloud(options.platform) : options.routes === "on",
    ipv6Prefix: options.ipv6Prefix,
    ...rulesOf(options, USUAL_RULES),
  };
  if (claim.length === 0) checkSettings(given);
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  await context.terminal.progress("asking the store", () => refuseSecond(central));
  const wanted = { ...given, parents: await withClaims(central, parent, claim) };
  checkSettings(wanted);
  await central.refuseUnfit?.();
  await keepPoolsOffBlocks(central, wanted.parents, claim);
  const blocks = useOfRanges(wanted, []).reduce((sum, range) => sum + range.blocks, 0);
  const step = {
    action: "write",
    target: central.keys.shown(central.keys.config),
    detail: `${blocks} blocks for nodes, a /${wanted.prefixLength} each`,
  } as const;
  const changes = changesOf(undefined, wanted);
  await showAnswer(context, command, { dryRun, ...forPrograms(wanted), blocks }, () =>
    planInWords({ dryRun, steps: [step], changes }),
  );
  noteManualNodes(context, options, wanted);
  await warnOfClusterPrefix(context, await context.config(command), clusterPrefixOf(wanted));
  if (dryRun) return;
  await context.terminal.progress("writing the settings", () =>
    createCluster(central, wanted, claim),
  );
  if (central.servers.length > 0)
    context.terminal.err(
      `note: for ${recoverySeconds(wanted.thresholds)} s, init and adopt wait so that running nodes can register their blocks first\n`,
    );
  context.terminal.err(
    "done: the cluster is created\nnext: cocoon-net init or adopt on each new node; cocoon-net cluster import for nodes that serve already; then start each daemon with --store\n",
  );
}

export async function changeSettings(context: Context, command: Command): Promise<void> {
  const { claim = [], dryRun = false, ...options }: Options = command.opts();
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  const stored = await context.terminal.progress("reading the settings", () =>
    readCluster(central),
  );
  const before = stored.config;
  const after: ClusterConfig = {
    ...before,
    parents: await withClaims(central, options.parent ?? before.parents, claim),
    prefixLength: options.prefixLength ?? before.prefixLength,
    reserved: options.reserve ?? before.reserved,
    platform: options.platform ?? before.platform,
    ...(options.routes && { routes: options.routes === "on" }),
    ipv6Prefix: options.ipv6Prefix ?? before.ipv6Prefix,
    ...rulesOf(options, before),
  };
  checkSettings(after);
  refuseOverlappingPrefix(before, after);
  refuseStranding(before, after, await readBlocks(central.store, central.keys));
  await keepPoolsOffBlocks(central, addedRanges(before, after), claim);
  const changes = changesOf(before, after);
  const action = changes.length === 0 ? "keep" : "write";
  const target = central.keys.shown(central.keys.config);
  const detail = changes.length === 0 ? "already as wanted" : "nodes keep their blocks";
  await showAnswer(context, command, { dryRun, ...forPrograms(after), changes }, () =>
    planInWords({ dryRun, steps: [{ action, target, detail }], changes }),
  );
  noteManualNodes(context, options, after);
  if (after.ipv6Prefix !== before.ipv6Prefix)
    await warnOfClusterPrefix(context, await context.config(command), clusterPrefixOf(after));
  if (dryRun || changes.length === 0) return;
  await context.terminal.progress("writing the settings", () =>
    editCluster(central, stored, after, claim),
  );
  context.terminal.err("done: the settings are changed\n");
}

/** Adds the claims' blocks. A block replaces the ranges that lie in it. */
async function withClaims(
  central: CentralStore,
  ranges: readonly Prefix[],
  claims: readonly string[],
): Promise<readonly Prefix[]> {
  let all = ranges;
  for (const claim of claims) {
    const block = await blockOfClaim(central, claim);
    if (!all.some((range) => containsPrefix(range, block)))
      all = [...all.filter((range) => !containsPrefix(block, range)), block];
  }
  return all;
}

function noteManualNodes(
  { terminal }: Context,
  { reclaim }: Options,
  { platform }: ClusterConfig,
): void {
  if (reclaim === "automatic" && !isCloud(platform))
    terminal.err(
      "note: only nodes that init set up in a cloud are reclaimed automatically. Other nodes keep serving without the store, and need cocoon-net node forget\n",
    );
}

const rulesOf = ({ reclaim, threshold }: Options, before: ReclaimRules): ReclaimRules => ({
  reclaim: reclaim ?? before.reclaim,
  thresholds: { ...before.thresholds, ...threshold },
});

const forPrograms = ({ parents, reserved, ...plain }: ClusterConfig) => ({
  ...plain,
  parentCIDRs: parents.map(formatPrefix),
  reserved: reserved.map(formatPrefix),
});

function changesOf(before: ClusterConfig | undefined, after: ClusterConfig) {
  const old = new Map(before === undefined ? [] : inWords(before));
  return inWords(after).flatMap(([name, to]) => {
    const from = old.get(name) ?? "none";
    return from === to ? [] : [{ name, from, to }];
  });
}

const inWords = (config: ClusterConfig): readonly (readonly [name: string, value: string])[] => [
  ["parentCIDRs", config.parents.map(formatPrefix).join(" ")],
  ["prefixLength", String(config.prefixLength)],
  ["reserved", config.reserved.map(formatPrefix).join(" ") || "none"],
  ["platform", config.platform],
  ["routes", config.routes === true ? "on" : "off"],
  ["ipv6Prefix", config.ipv6Prefix ?? NO_PREFIX],
  ["reclaim", config.reclaim],
  ["thresholds", thresholdsInWords(config.thresholds)],
];
