// What `cocoon-net store check` can learn from a Redis itself.

import { toBrokerError } from "#core/errors.ts";
import type { StoreFinding } from "#cluster/store-finding.ts";
import { SECOND } from "#core/time.ts";
import { type StoreUsage, judgeUsage } from "#cluster/store-usage.ts";
import type { RedisAddress } from "./address.ts";
import { connectTo, readAccess } from "./connection.ts";
import { SETTINGS_REMEDY, lackingByInfo, lackingSettings } from "./durability.ts";
import { USE_ONE_SERVER, refused } from "./fault.ts";
import { findMaster } from "./master.ts";

const LIMIT = 5 * SECOND;
const OLDEST_RELEASE = 7;

type Judgement = Omit<StoreFinding, "check">;
const ok = (detail: string): Judgement => ({ state: "ok", detail, remedy: "" });
const problem = (detail: string, remedy: string): Judgement => ({
  state: "problem",
  detail,
  remedy,
});
const warning = (detail: string, remedy: string): Judgement => ({
  state: "warning",
  detail,
  remedy,
});

/** Throws when nothing answers. */
export async function inspectRedisStore(address: RedisAddress): Promise<readonly StoreFinding[]> {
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
    { check: "version", ...judgeVersion(fact("redis_version")) },
    { check: "durability", ...judgeSettings(lacking) },
    { check: "disk", ...judgeDisk(fact("aof_last_write_status")) },
    { check: "memory", ...judgeUsage(usageIn(info)) },
    ...(fact("cluster_enabled") === "1"
      ? [
          {
            check: "mode",
            ...warning(
              "this server is part of a Redis Cluster: the store stops when its slot moves",
              USE_ONE_SERVER,
            ),
          },
        ]
      : []),
    ...(address.replicas === 0
      ? []
      : [
          {
            check: "replicas",
            ...judgeReplicas(Number(fact("connected_slaves")), address.replicas),
          },
        ]),
    {
      check: "rights",
      ...warning(
        "Redis has no rights on single fields: any user that may write can change every node's entries",
        "give readers a user without @write; use etcd where a stolen node must not harm others",
      ),
    },
  ];
}

const judgeVersion = (version: string): Judgement =>
  Number.parseInt(version, 10) >= OLDEST_RELEASE
    ? ok(`Redis ${version}`)
    : problem(`Redis ${version} has no functions`, `install Redis ${OLDEST_RELEASE} or newer`);

function judgeSettings(lacking: readonly string[] | undefined): Judgement {
  if (lacking === undefined)
    return warning(
      "its settings are hidden from this user",
      "check that its configuration has appendfsync always",
    );
  return lacking.length === 0
    ? ok("keeps what it acknowledges")
    : problem(`could lose what it acknowledges: it lacks ${lacking.join(", ")}`, SETTINGS_REMEDY);
}

const judgeDisk = (status: string): Judgement =>
  status === "ok" || status === ""
    ? ok("its last write succeeded")
    : problem(`its last write ended with ${status}`, "check its disk and its log");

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
function judgeReplicas(count: number, wanted: number): Judgement {
  if (count < wanted)
    return problem(
      `${count} follow the master, ${wanted} must have each change`,
      "start the others",
    );
  const found = `${count} follow the master, and ${wanted} of them must have each change`;
  const raise = (to: number): string =>
    `write ?replicas=${to} in --store on every node, and set min-replicas-to-write ${to} on every server`;
  const majority = Math.floor((count + 1) / 2);
  if (wanted < majority)
    return problem(
      `${found}: after a split two masters could give different answers`,
      raise(majority),
    );
  if (wanted < count)
    return warning(
      `${found}: a change is lost when one of the others becomes the master`,
      `${raise(count)}; writes then stop while a replica is down`,
    );
  return ok(found);
}
