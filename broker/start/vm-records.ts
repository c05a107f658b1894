// Wires what follows from VM records: static addresses, router VMs, the hosts file, and the networks that a grant must not overlap.

import type { Prefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { concernsVmRecord } from "#core/ledger/record.ts";
import { isCloud } from "#core/platforms.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";
import type { VmHandlerOptions } from "#broker/api/vm-handlers.ts";
import type { ClusterPart } from "./member.ts";
import { createRouterVms } from "#broker/guards/router-vms.ts";
import type { Gate } from "#broker/leasing/gate.ts";
import { type StaticAddresses, createStaticAddresses } from "#broker/leasing/static-addresses.ts";
import { openLinks } from "#broker/linux/links.ts";
import { openPeerRoutePort } from "#broker/linux/peer-routes.ts";
import { openSourceRoutes } from "#broker/linux/source-routes.ts";
import { createHostsFile } from "#broker/setup/hosts-file.ts";
import { gatewayOf } from "#broker/setup/node-pool.ts";
import { nodeSiteOf } from "#broker/setup/node-site.ts";
import type { Task } from "#broker/task.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

export function leaseStatics(host: Host, gate: Gate, { holders }: Network): StaticAddresses {
  const { served, pool, kernel, telemetry } = host;
  const { leasing, bridge, guards, cocoon, onCommit } = host.services;
  const statics = createStaticAddresses({
    leasing,
    pool,
    bridge,
    guards,
    cocoon,
    gate,
    kernel,
    gatewayOf: (ip) => gatewayOf(served.recorded, ip),
    holders,
    seconds: () => served.config.dhcpLeaseSeconds,
    trouble: (error) => telemetry.log.warn(`a static address is not leased: ${error.message}`),
  });
  onCommit((changes) => {
    if (changes.some(concernsVmRecord)) statics.touch();
  });
  return statics;
}

export function followVmRecords(host: Host, membership: ClusterPart | undefined): readonly Task[] {
  const { config, served, kernel, health } = host;
  const { ledger, bridge, guards, onCommit } = host.services;
  served.onChange(() => guards.setRoutes(served.config.dhcpRoutes));
  const routes = openSourceRoutes(host.netlink, config.bridge);
  const routers = createRouterVms({ bridge, grants: guards.grants, routes, kernel, health });
  const hostsFile = createHostsFile({
    folder: config.hostsPath,
    ledger,
    onCommit,
    ipv6: () => ({
      prefix: ipv6PrefixOf(served.recorded),
      isShared: !isCloud(served.recorded.platform),
    }),
    health,
    followCluster: config.clusterNames ? membership?.followVmNames : undefined,
  });
  served.onChange(() => hostsFile.touch());
  return [routers, hostsFile];
}

/** Where the cluster's ranges are needed, the result throws while they cannot be read. */
export function siteOf(
  { served, netlink }: Host,
  peerRoutes: Network["peerRoutes"],
  membership: ClusterPart | undefined,
): VmHandlerOptions["site"] {
  return async (needs) => {
    const stored = needs && membership ? await clusterRanges(membership) : [];
    const links = await openLinks(netlink).observe();
    const { foreign } = await openPeerRoutePort(netlink, served.config.bridge).observe();
    return nodeSiteOf(served.recorded, links, [...peerRoutes.ranges(), ...stored], foreign);
  };
}

async function clusterRanges(membership: ClusterPart): Promise<readonly Prefix[]> {
  const joined = membership.joined();
  if (joined === undefined)
    throw new BrokerError(
      "store-unavailable",
      "the prefix cannot be checked against the cluster's ranges",
      {
        hint: "try again when cocoon-net status shows this node as a member",
      },
    );
  const { readCluster } = await import("#cluster/cluster-settings.ts");
  return (await readCluster(joined.central)).config.parents;
}
