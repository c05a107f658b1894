// Reads the host's firewalls, and reports what they and the node's settings mean for its IPv6 prefix. Nothing is changed.

import { parseIp } from "#core/address/address.ts";
import { type Prefix, overlaps, parsePrefix } from "#core/address/prefix.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import type { Report } from "#core/problems/row.ts";
import type { Config } from "#config/load.ts";
import { isGiven } from "#config/pool-overrides.ts";
import { runCommand } from "#broker/linux/command.ts";
import { savedRules, unlessNoNftables, unlessNotInstalled } from "#broker/linux/firewall.ts";
import { readTables, worded } from "#broker/linux/packet-filters.ts";
import { blocksOf, managesIptables } from "#broker/setup/node-pool.ts";
import { hasDefaultRoute, routerIn } from "#state/ipv6-routes.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { droppedDiscovery } from "./dropped-discovery.ts";
import { type GapHost, type GapNode, findGaps } from "./gaps.ts";

export interface HostReports {
  readonly gaps: readonly Report[];
  readonly discovery?: Report | undefined;
}

/** `pool` and `config` are those in force, with the settings of guards.json. Undefined: the node has no prefix. */
export function gapNodeOf(
  pool: PoolFile,
  config: Config,
  clusterCidrs: readonly Prefix[] = [],
): GapNode | undefined {
  const prefix = ipv6PrefixOf(pool);
  const metadata = config.metadataAddress ?? capabilitiesOf(pool.platform).metadataServer;
  return (
    prefix && {
      prefix,
      bridge: config.bridge,
      primaryNic: pool.primaryNIC,
      subnets: blocksOf(pool).map(({ subnet }) => subnet),
      gateway: pool.gateway,
      manageIptables: managesIptables(pool, config),
      setUp: (provisioningOf(pool)?.state ?? "adopted") === "adopted" ? "adopt" : "init",
      isCloud: isCloud(pool.platform),
      clusterCidrs,
      dropCidrs: pool.dropCIDRs.flatMap((text) => parsePrefix(text) ?? []),
      isDropCidrGiven: isGiven(config, "dropCidr"),
      metadata:
        config.allowMetadata === false ? metadata.flatMap((text) => parseIp(text) ?? []) : [],
      masquerades: config.ipv6Masquerade,
      dropsInbound: pool.ipv6DropInbound,
      allowed: pool.ipv6AllowGaps ?? [],
    }
  );
}

export async function checkHost(node: GapNode): Promise<HostReports> {
  const host: GapHost = {
    firewalls: { ip: await readTables(4), ip6: await readTables(6) },
    router: routerIn(node.prefix),
    // Without a default route, guests' connections to other networks fail at once.
    lacksNat: async () => hasDefaultRoute() && !(await hasNat(node.prefix)),
    worded,
  };
  return { gaps: await findGaps(node, host), discovery: await droppedDiscovery(node, host) };
}

/** Whether a rule may translate the prefix's source addresses. */
async function hasNat(prefix: Prefix): Promise<boolean> {
  const saved = [await unlessNoNftables(savedRules("nft", 6)), await savedRules("legacy", 6)];
  const listing = await unlessNoNftables(
    unlessNotInstalled(runCommand("nft", ["-t", "list", "ruleset"])),
  );
  const tables = (listing ?? "")
    .split(/^(?=table )/m)
    .filter((one) => /^table (ip6|inet) /.test(one));
  const rules = [
    ...(saved
      .join("\n")
      .match(/^-A (?!KUBE-|CNI-HOSTPORT).* -j (MASQUERADE|SNAT|NETMAP|SNPT)\b.*/gm) ?? []),
    ...tables.flatMap((table) =>
      table.startsWith("table ip6 nat ") && saved[0]?.includes("*nat")
        ? []
        : (table.match(/^\t\t.*\b(masquerade|snat)\b.*/gm) ?? []),
    ),
  ];
  return rules.some((rule) => {
    const source = parsePrefix(/(?<!!) (?:-s|ip6 saddr) (\S+)/.exec(rule)?.[1] ?? "");
    return (
      !/ ipv4 |\bip (saddr|daddr|to) /.test(rule) &&
      (source === undefined || overlaps(source, prefix))
    );
  });
}
