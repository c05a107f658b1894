// What `cocoon-net store check` can learn from a Redis itself.

import { toBrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";
import { type StoreUsage, judgeUsage } from "#cluster/store-usage.ts";
import type { RedisAddress } from "./address.ts";
import { connectTo, readAccess } from "./connection.ts";
import { lackingByInfo, lackingSettings } from "./durability.ts";
import { refused } from "./fault.ts";
import { findMaster } from "./master.ts";

const LIMIT = 5 * SECOND;
const OLDEST_RELEASE = 7;

/** Throws when nothing answers. */
export async function inspectRedisStore(address: RedisAddress): Promise<readonly Finding[]> {
  const access = await readAccess(address);
  using connection = await connectTo(await findMaster(address, access, 0), access);
  const [info] = await connection.send([["INFO"]], LIMIT);
  const fact = factsIn(info);
  const [configured, shown] = [
    await lackingSettings(connection, address.replicas),
    lackingByInfo(fact),
  ];
  const lacking = shown.length === 0 ? configured : [...new Set([...(configured ?? []), ...shown])];
  return [
    judgeVersion(fact("redis_version")),
    judgeSettings(lacking),
    judgeDisk(fact("aof_last_write_status")),
    { ...judgeUsage(usageIn(info)), check: "memory" },
    ...(fact("cluster_enabled") === "1" ? [findingOf("mode")] : []),
    ...(address.replicas === 0
      ? []
      : [judgeReplicas(Number(fact("connected_slaves")), address.replicas)]),
    findingOf("rights/redis"),
  ];
}

const judgeVersion = (version: string): Finding =>
  Number.parseInt(version, 10) >= OLDEST_RELEASE
    ? ok("version", `Redis ${version}`)
    : findingOf("version/redis", { version, oldest: OLDEST_RELEASE });

function judgeSettings(lacking: readonly string[] | undefined): Finding {
  if (lacking === undefined) return findingOf("durability/hidden");
  return lacking.length === 0
    ? ok("durability", "keeps what it acknowledges")
    : findingOf("durability/lacking", { settings: lacking });
}

const judgeDisk = (status: string): Finding =>
  status === "ok" || status === ""
    ? ok("disk", "its last write succeeded")
    : findingOf("disk", { status });

function factsIn(info: unknown): (name: string) => string {
  const lines = [...String(info).matchAll(/^(\w+):(.*?)\r?$/gm)];
  const facts = new Map(lines.map(([, name = "", value = ""]) => [name, value]));
  return (name) => facts.get(name) ?? "";
}

/** From a reply to INFO. */
export function usageIn(info: unknown): StoreUsage | undefined {
  const fact = factsIn(info);
  const [used, quota] = [Number(fact("used_memory")), Number(fact("maxmemory"))];
  return quota > 0 ? { used, quota, remedy: "raise its maxmemory, or free some" } : undefined;
}

/** A server that hides INFO as well cannot be judged, and is accepted. */
export async function refuseUnfitRedis(address: RedisAddress): Promise<void> {
  const findings = await inspectRedisStore(address).catch((thrown: unknown) => {
    if (toBrokerError(thrown).code === "store-refused") return [];
    throw thrown;
  });
  const unfit = findings.find(({ check, state }) => check === "durability" && state === "problem");
  if (unfit !== undefined)
    throw refused(`no cluster was created: Redis ${unfit.detail}`, unfit.remedy);
}

/**
 * Of a master and its replicas, those that have a change and those that would serve behind another master must share one: else both
 * halves of a split answer. Even then sentinels that reach none of the former may choose a master without the change.
 */
function judgeReplicas(count: number, wanted: number): Finding {
  if (count < wanted) return findingOf("replicas/missing", { count, wanted });
  const majority = Math.floor((count + 1) / 2);
  if (wanted < majority) return findingOf("replicas/minority", { count, wanted, needed: majority });
  if (wanted < count) return findingOf("replicas/some", { count, wanted, needed: count });
  return ok("replicas", `${count} follow the master, and ${wanted} of them must have each change`);
}
