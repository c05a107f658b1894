// pool.json and the flags as the broker uses them: the node's pool and what the node must look like.

import { type Ip, parseIp } from "#core/address/address.ts";
import { HOST_RESOLVERS, parseOption, parseRoute } from "#core/dhcp-values.ts";
import { BrokerError } from "#core/errors.ts";
import { poolFrom, servedBlocks } from "#core/holdings/holdings.ts";
import { containsIp } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { API_VERSION } from "#api/contract.ts";
import { type DhcpSettings, dhcpSettings } from "#broker/dhcp/settings.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { Config } from "#config/load.ts";

/** Throws `no-pool` when the node has none yet, `provisioning-unfinished` when it is half made. */
export async function readServedPool(path: string): Promise<PoolFile> {
  const file = await readPoolFile(path);
  if (file !== undefined) return refuseUnfinished(file);
  throw new BrokerError("no-pool", `this node has no address pool: ${path} does not exist`, {
    hint: "run cocoon-net adopt --platform local --subnet <cidr> --manage-iptables, or cocoon-net init in a cloud",
  });
}

/** A pool that is being made or taken away may list addresses that are not ours any more. */
export function isUnfinished(file: PoolFile): boolean {
  const state = provisioningOf(file)?.state;
  return state === "provisioning" || state === "removing";
}

function refuseUnfinished(file: PoolFile): PoolFile {
  if (!isUnfinished(file)) return file;
  const command = provisioningOf(file)?.state === "provisioning" ? "init" : "teardown";
  throw new BrokerError(
    "provisioning-unfinished",
    `cocoon-net ${command} of this node was interrupted, so its addresses cannot be used yet`,
    { hint: `run cocoon-net ${command} again to resume` },
  );
}

export const poolOf = (file: PoolFile): Pool => poolFrom(holdingsOf(file));

export const blocksOf = (file: PoolFile): ReturnType<typeof servedBlocks> =>
  servedBlocks(holdingsOf(file));

/** The gateway that guests with this address have. */
export const gatewayOf = (file: PoolFile, ip: Ip): Ip =>
  blocksOf(file).find(({ subnet }) => containsIp(subnet, ip))?.gateway ?? file.gateway;

/** Whether the broker keeps iptables rules: `--skip-iptables` wins over pool.json's `manageIptables`. */
export const managesIptables = (file: PoolFile, config: Pick<Config, "skipIptables">): boolean =>
  !config.skipIptables && (file.manageIptables ?? true);

/** What guests learn beside their address. */
export function dhcpSettingsOf(
  file: PoolFile,
  config: Config,
  mtu: number,
  hostResolvers: readonly Ip[],
): DhcpSettings {
  const [{ subnet }, ...others] = blocksOf(file);
  return dhcpSettings({
    serverId: file.gateway,
    subnet,
    others: others.map((block) => ({ serverId: block.gateway, subnet: block.subnet })),
    leaseSeconds: config.dhcpLeaseSeconds,
    dns: [
      ...new Set(
        file.dnsServers.flatMap((text) =>
          text === HOST_RESOLVERS ? hostResolvers : (parseIp(text) ?? []),
        ),
      ),
    ],
    routes: config.dhcpRoutes.map(parseRoute).filter((route) => typeof route !== "string"),
    extraOptions: config.dhcpOptions
      .map(parseOption)
      .filter((option) => typeof option !== "string"),
    bootServer: parseIp(config.dhcpBootServer ?? ""),
    bootFile: config.dhcpBootFile,
    search: config.dhcpSearch.map(String),
    ntp: config.dhcpNtp.flatMap((text) => parseIp(text) ?? []),
    mtu,
    allowRelay: config.dhcpAllowRelay,
    ...(config.dhcpDomain === undefined ? {} : { domain: config.dhcpDomain }),
  });
}

/** Who this broker is, as `status` shows it. */
export function identityOf(file: PoolFile, config: Config, bootId: string) {
  return {
    version: API_VERSION,
    bootId,
    processId: process.pid,
    platform: file.platform,
    node: file.nodeName,
    bridge: config.bridge,
  };
}
