// Wires what follows from VM records: static addresses, router VMs, the hosts file, and the networks that a grant must not overlap.

import type { Prefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { concernsVmRecord } from "#core/ledger/record.ts";
import type { VmHandlerOptions } from "#broker/api/vm-handlers.ts";
import type { ClusterPart } from "./member.ts";
import { createRouterVms } from "#broker/guards/router-vms.ts";
import type { Gate } from "#broker/leasing/gate.ts";
import { createStaticAddresses } from "#broker/leasing/static-addresses.ts";
import { openLinks } from "#broker/linux/links.ts";
import { openPeerRoutePort } from "#broker/linux/peer-routes.ts";
import { openSourceRoutes } from "#broker/linux/source-routes.ts";
import { createHostsFile } from "#broker/setup/hosts-file.ts";
import { gatewayOf } from "#broker/setup/node-pool.ts";
import { nodeSiteOf } from "#broker/setup/node-site.ts";
import type { Task } from "#broker/task.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

export function followVmRecords(
  host: Host,
  gate: Gate & { readonly membership: ClusterPart | undefined },
  network: Network,
): readonly Task[] {
  const { config, services, served, health } = host;
  const statics = createStaticAddresses({
    ...host,
    ...services,
    gate,
    gatewayOf: (ip) => gatewayOf(served.recorded, ip),
    findHolders: () => network.holders.catchUp(),
    seconds: () => served.config.dhcpLeaseSeconds,
    trouble: (error) => host.telemetry.log.warn(`a static address is not leased: ${error.message}`),
  });
  services.onCommit((changes) => {
    if (changes.some(concernsVmRecord)) statics.touch();
  });
  const { grants, problems } = services.guards;
  const site = siteOf({ ...host, ...network }, gate.membership);
  problems.readSite = () => site("cluster").catch(() => site());
  served.onChange(() => services.guards.setRoutes(served.config.dhcpRoutes));
  const routes = openSourceRoutes(host.netlink, config.bridge);
  const routers = createRouterVms({ ...host, bridge: services.bridge, grants, routes });
  const hostsFile = createHostsFile({
    ...services,
    folder: config.hostsPath,
    health,
    followCluster: config.clusterNames ? gate.membership?.followVmNames : undefined,
  });
  return [statics, routers, hostsFile];
}

/** Where the cluster's ranges are needed, the result throws while they cannot be read. */
export function siteOf(
  { served, netlink, peerRoutes }: Host & Network,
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
