// The rules of every firewall on this host, and which of them keeps a packet from passing. Nothing is changed.

import type { Family } from "#core/address/address.ts";
import {
  type Drop,
  type FilterTable,
  findDrop,
  withNotrackAsDrop,
} from "#broker/firewall/find-drop.ts";
import { iptablesRules } from "#broker/firewall/iptables-rules.ts";
import { nftRules } from "#broker/firewall/nft-rules.ts";
import { type Blocked, type Path, describeDrop } from "#broker/firewall/paths.ts";
import { POLICY_TABLES } from "#broker/node/policy-sets.ts";
import { runCommand } from "./command.ts";
import { savedRules, unlessNoNftables, unlessNotInstalled } from "./firewall.ts";

/** Those of the paths on which packets are dropped. With `lost` they are known to be: a rule that may do it is told too. */
export async function blockedPaths(
  paths: readonly Path[],
  lost = false,
  which: "all" | "legacy" = "all",
): Promise<readonly Blocked[]> {
  const tables =
    which === "all"
      ? await readTables()
      : iptablesRules(await savedRules("legacy"), "iptables-legacy");
  return blockedIn(tables, paths, lost);
}

/** Each list holds the same paths for another guest. A rule that confines only some guests is not returned. */
export async function blockedForAll(
  guests: readonly (readonly Path[])[],
  by: "drop" | "notrack" = "drop",
): Promise<readonly Blocked[]> {
  const tables = by === "drop" ? await readTables() : withNotrackAsDrop(await readTables());
  const found = (await Promise.all(guests.map((paths) => blockedIn(tables, paths, false)))).flat();
  // One of the guests may meet a rule of its own first.
  return [...Map.groupBy(found, ({ path }) => path.what).values()]
    .filter((drops) => drops.length === guests.length)
    .flatMap((drops) => [...Map.groupBy(drops, ({ drop }) => describeDrop(drop)).values()])
    .flatMap((same) => (same.length > guests.length / 2 ? same.slice(0, 1) : []));
}

async function blockedIn(
  tables: readonly FilterTable[],
  paths: readonly Path[],
  lost: boolean,
): Promise<readonly Blocked[]> {
  const blocked: Blocked[] = [];
  for (const path of paths) {
    const drop = findDrop(tables, path, lost);
    if (drop !== undefined) blocked.push({ path, drop: await worded(drop) });
  }
  return blocked;
}

export async function readTables(family: Family = 4): Promise<readonly FilterTable[]> {
  const saved = (await unlessNoNftables(savedRules("nft", family))) ?? "";
  const byNft = iptablesRules(saved, "iptables-nft");
  const listing =
    (await unlessNoNftables(unlessNotInstalled(runCommand("nft", ["-j", "list", "ruleset"])))) ??
    "";
  // What a policy refuses is no fault of the host, and depends on the VM.
  const policies = POLICY_TABLES.map((one) => `${one.family} ${one.table}`);
  const skipped = byNft.map(({ name }) => name);
  return [
    ...byNft,
    ...iptablesRules(await savedRules("legacy", family), "iptables-legacy"),
    ...(listing === "" ? [] : nftRules(listing, skipped, family)),
  ].filter(({ name }) => !policies.includes(name));
}

/** nft's JSON names a rule by its handle; people read the line that has it. */
export async function worded(drop: Drop): Promise<Drop> {
  const { table, chain, rule } = drop;
  if (table.program !== "nft" || !rule.startsWith("#")) return drop;
  const listed = await runCommand("nft", ["-a", "list", "chain", ...table.name.split(" "), chain]);
  const line = listed.split("\n").find((one) => one.endsWith(` ${rule}`));
  return line === undefined ? drop : { ...drop, rule: line.slice(0, -rule.length).trim() };
}
