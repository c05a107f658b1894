// pool.json and the settings as the node's set-up wants them.

import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import { isCloud } from "#core/platforms.ts";
import type { NodeNetwork } from "#broker/node/desired.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Config } from "#config/load.ts";
import { blocksOf, managesIptables } from "./node-pool.ts";
import { vpcCidrsOf } from "./recorded-uplinks.ts";

/** Throws `invalid-config` when the file's subnet is none. */
export function nodeNetworkOf(
  file: PoolFile,
  config: Config,
  mtu: number,
  clusterCidrs: readonly Prefix[] = [],
): NodeNetwork {
  const [{ subnet, ips }, ...blocks] = blocksOf(file);
  const isShared = provisioningOf(file)?.movable === true;
  return {
    bridge: config.bridge,
    gateway: file.gateway,
    subnet,
    isShared,
    ips: isShared ? ips : undefined,
    blocks: blocks.map((block) => ({ ...block, isShared: block.state === "hosted" })),
    away: isCloud(file.platform) ? [] : file.away,
    mtu,
    platform: file.platform,
    ...(file.primaryNIC === "" ? {} : { primaryNic: file.primaryNIC }),
    secondaryNics: file.secondaryNICs,
    clusterCidrs,
    masquerade: true,
    noMasqueradeCidrs: [...vpcCidrsOf(file), ...prefixes(config.noMasqueradeCidr), ...clusterCidrs],
    dropCidrs: prefixes(file.dropCIDRs),
    dropInternalAccess: file.dropInternalAccess,
    guestIsolation: config.guestIsolation ?? false,
    manageIptables: managesIptables(file, config),
    ipv6Prefix: ipv6PrefixOf(file),
    dropsIpv6Inbound: file.ipv6DropInbound,
    masqueradesIpv6: config.ipv6Masquerade,
  };
}

/** Both sources have been checked when they were read. */
const prefixes = (texts: readonly string[]): readonly Prefix[] =>
  texts.flatMap((text) => parsePrefix(text) ?? []);
