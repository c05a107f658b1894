// iptables through the backend that holds the host's rules: nft or legacy, never both.

import { readFileSync } from "node:fs";
import type { Family } from "#core/address/address.ts";
import { BrokerError, hasCode, unlessMissing } from "#core/errors.ts";
import { linesOf } from "#broker/firewall/iptables-rules.ts";
import { incompatibleTables, readNativeChains } from "#broker/firewall/native-table.ts";
import {
  type NodeFirewall,
  type NodeRules,
  type NodeTable,
  NODE_TABLES,
  iptablesOf,
} from "#broker/node/machine.ts";
import { runCommand } from "./command.ts";

export type FirewallBackend = "nft" | "legacy";

/** Chains whose names begin so are ours and say nothing about the host's backend. */
export const OWN_CHAINS = "COCOON-NET-";
/** Seconds to wait for another program's iptables lock. */
const LOCK_WAIT = "5";
/** Where a kernel lists the legacy tables in use in this namespace. */
const LEGACY_TABLES = { 4: "/proc/net/ip_tables_names", 6: "/proc/net/ip6_tables_names" };
const NFT_FAMILY = { 4: "ip", 6: "ip6" };

export function openFirewall(family: Family = 4): NodeFirewall {
  let backend: FirewallBackend | undefined;
  let native: readonly string[] = [];
  const observe = async (): Promise<NodeRules> => {
    const nft = await unlessNoNftables(savedRules("nft", family));
    const saved = {
      nft: await withNativeTables(nft ?? "", family),
      legacy: await savedRules("legacy", family),
    };
    backend = nft === undefined ? "legacy" : await chooseBackend(saved);
    native = backend === "nft" ? incompatibleTables(nft ?? "") : [];
    const text = saved[backend];
    const of = (table: NodeTable): readonly string[] => linesOf(text, table);
    return { backend, tables: { mangle: of("mangle"), filter: of("filter"), nat: of("nat") } };
  };
  return {
    observe,
    async restore(text) {
      const chosen = backend ?? (await observe()).backend;
      const table = native.find((name) => text.startsWith(`*${name}\n`));
      const rest = table === undefined ? text : await deleteJumps(family, table, text);
      await runCommand(
        `${iptablesOf(family)}-${chosen}-restore`,
        ["-w", LOCK_WAIT, "--noflush"],
        rest,
      );
    },
    // Only an nft table goes, and only if it holds nothing but built-in chains that accept.
    async dropEmpty(table) {
      const { backend: chosen, tables } = await observe();
      if (chosen !== "nft" || !isEmpty(tables[table])) return;
      await unlessNotInstalled(runCommand("nft", ["delete", "table", NFT_FAMILY[family], table]));
    },
  };
}

/** Adds the tables that iptables cannot print. It can still print and change single chains of them. */
async function withNativeTables(saved: string, family: Family): Promise<string> {
  const incompatible = incompatibleTables(saved);
  const lines = [saved];
  for (const table of NODE_TABLES.filter((name) => incompatible.includes(name))) {
    lines.push(`*${table}`);
    const listing = await unlessNotInstalled(
      runCommand("nft", ["list", "table", NFT_FAMILY[family], table]),
    );
    for (const [chain, { policy, rules }] of readNativeChains(listing)) {
      const exact = chain.startsWith(OWN_CHAINS)
        ? await listChain(family, table, chain)
        : undefined;
      lines.push(`:${chain} ${policy} [0:0]`, ...(exact ?? rules));
    }
    lines.push("COMMIT");
  }
  return lines.join("\n");
}

/** iptables cannot search a chain that it cannot print. nft deletes our jumps instead; the other lines are returned. */
async function deleteJumps(family: Family, table: string, text: string): Promise<string> {
  const deletion = new RegExp(`^-D (\\w+) -j (${OWN_CHAINS}\\w+)\n`, "gm");
  const [, from, chain] = [...text.matchAll(deletion)][0] ?? [];
  if (from === undefined) return text;
  const listing = await runCommand("nft", ["-a", "list", "chain", NFT_FAMILY[family], table, from]);
  const jump = new RegExp(`^\t+(?:counter [\\w ]+ )?jump ${chain} # handle (\\d+)$`, "gm");
  const deletions = [...listing.matchAll(jump)].map(
    ([, handle]) => `delete rule ${NFT_FAMILY[family]} ${table} ${from} handle ${handle}\n`,
  );
  await runCommand("nft", ["-f", "-"], deletions.join(""));
  return text.replaceAll(deletion, "");
}

/** Undefined if the chain has rules that iptables cannot print. */
async function listChain(
  family: Family,
  table: NodeTable,
  chain: string,
): Promise<readonly string[] | undefined> {
  try {
    const listed = await runCommand(`${iptablesOf(family)}-nft`, ["-t", table, "-S", chain]);
    return listed.split("\n").filter((line) => line.startsWith("-A "));
  } catch (thrown) {
    if (thrown instanceof BrokerError && thrown.message.includes("incompatible")) return undefined;
    throw thrown;
  }
}

/** Other owners' rules decide; then ours that stand already; then what `iptables` means on this host. */
async function chooseBackend(saved: Record<FirewallBackend, string>): Promise<FirewallBackend> {
  const nft = countRules(saved.nft);
  const legacy = countRules(saved.legacy);
  if (nft.foreign !== legacy.foreign) return nft.foreign > legacy.foreign ? "nft" : "legacy";
  if (nft.ours !== legacy.ours) return nft.ours > legacy.ours ? "nft" : "legacy";
  const version = await unlessNotInstalled(runCommand("iptables", ["-V"]));
  return version.includes("legacy") ? "legacy" : "nft";
}

function countRules(saved: string): { foreign: number; ours: number } {
  const rules = saved.split("\n").filter((line) => line.startsWith("-A"));
  const ours = rules.filter((line) => line.includes(OWN_CHAINS)).length;
  return { ours, foreign: rules.length - ours };
}

/**
 * Every table in use. Never one table by name: that would load the legacy module, and nft would show a table that does not
 * exist.
 */
export async function savedRules(backend: FirewallBackend, family: Family = 4): Promise<string> {
  if (backend === "legacy" && legacyTables(family) === "") return "";
  return unlessNotInstalled(runCommand(`${iptablesOf(family)}-${backend}-save`, []));
}

/** A host without the program has no rules to see; writing some then fails and says so. */
export async function unlessNotInstalled(running: Promise<string>): Promise<string> {
  try {
    return await running;
  } catch (thrown) {
    if (thrown instanceof BrokerError && hasCode(thrown.cause, "ENOENT")) return "";
    throw thrown;
  }
}

/** How iptables-nft and nft fail on a kernel without nf_tables, or without nfnetlink. */
const NO_NFTABLES =
  /(generation id|cache initialization failed): (Invalid argument|Operation not supported)|Protocol not supported/;

/** Undefined on a kernel without nf_tables. Any other failure is thrown: it must not change the backend. */
export async function unlessNoNftables(running: Promise<string>): Promise<string | undefined> {
  try {
    return await running;
  } catch (thrown) {
    if (thrown instanceof BrokerError && NO_NFTABLES.test(thrown.message)) return undefined;
    throw thrown;
  }
}

const isEmpty = (lines: readonly string[]): boolean =>
  lines.every(
    (line) => !line.startsWith("-A") && (!line.startsWith(":") || line.includes(" ACCEPT ")),
  );

/** Empty while nobody uses that backend in this namespace. */
export function legacyTables(family: Family = 4): string {
  try {
    return readFileSync(LEGACY_TABLES[family], "utf8").trim();
  } catch (thrown) {
    return unlessMissing(thrown) ?? "";
  }
}
