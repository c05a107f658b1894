// Wires where a node's facts and peers come from: a store, Kubernetes, or nowhere.

import type { Problem } from "#api/problems.ts";
import { prefixAddress } from "#core/address/prefix.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import { isCloud } from "#core/platforms.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import type { PeerFeedOptions } from "#broker/cluster/peer-feed.ts";
import { linkWitness } from "#broker/linux/evidence/link-question.ts";
import { answersPing } from "#broker/linux/icmp-echo.ts";
import { hostAddresses } from "#broker/linux/peer-routes.ts";
import { nextHopFirst } from "#broker/peers/node-address.ts";
import { gatewayOf } from "#broker/setup/node-pool.ts";
import { followOwnSources } from "#broker/peers/own-sources.ts";
import type { PeerRoutes } from "#broker/peers/peer-routes.ts";
import type { Task } from "#broker/task.ts";
import type { ClusterNode, ClusterPart } from "./member.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";
import { siteOf } from "./vm-records.ts";

export interface Cluster {
  readonly membership?: ClusterPart;
  readonly tasks: readonly Task[];
}

export async function wireCluster(
  host: Host,
  { peerRoutes, policies }: Pick<Network, "peerRoutes" | "policies">,
  owner: AddressOwner,
  problems: () => Promise<readonly Problem[]>,
): Promise<Cluster> {
  const { config, recorded, served, pool, admission, services, clock, bootId, health, telemetry } =
    host;
  const { store } = config;
  const isLocal = !isCloud(recorded.platform);
  if (store === undefined && config.kubernetes && isLocal) {
    const { wireKubernetes } = await import("./kubernetes.ts");
    return { tasks: [await wireKubernetes(host, peerRoutes, owner)] };
  }
  if (store === undefined || !isLocal) peerRoutes.set(undefined);
  if (store === undefined) return { tasks: [] };
  const { joinCluster } = await import("./member.ts");
  const { movePorts } = await import("#broker/moves/bridge-ports.ts");
  const ipv6 = isLocal
    ? (await import("./cluster-ipv6.ts")).wireClusterIpv6(host, owner)
    : undefined;
  const sources = followOwnSources(services);
  const { nodePoliciesOf } = await import("#cluster/node-policies.ts");
  let ofNode = nodePoliciesOf(served.config, config.guestMacCheck);
  const membership = await joinCluster(
    {
      config,
      recorded,
      served,
      pool,
      owner,
      admission,
      services,
      clock,
      bootId,
      health,
      telemetry,
      problems,
      policies: { ...policies, ofNode: () => ofNode },
      ports: movePorts(services, host.kernel, telemetry.log, (ip) =>
        gatewayOf(host.served.recorded, ip),
      ),
      site: siteOf(host, peerRoutes, undefined),
      ...(ipv6 && linkOf(host, peerRoutes, { ipv6, sources: sources.list })),
    },
    store,
  );
  sources.onChange(() => membership.addressesChanged());
  host.addresses.onChange(() => membership.touch());
  served.onChange(() => {
    ofNode = nodePoliciesOf(served.config, config.guestMacCheck);
    membership.touch();
  });
  const tasks = ipv6 === undefined ? [membership] : [membership, ipv6];
  if (!config.reclaimer) return { membership, tasks };
  const { nodeReclaimer } = await import("#broker/cluster/node-reclaimer.ts");
  const reclaimer = nodeReclaimer({ node: recorded.nodeName, clock, telemetry }, store);
  return { membership, tasks: [...tasks, reclaimer] };
}

/** Without a cloud, nodes route to each other and ask each other by ARP. */
function linkOf(
  { config, recorded, addresses, netlink, telemetry }: Host,
  peerRoutes: PeerRoutes,
  more: Required<Pick<PeerFeedOptions, "ipv6" | "sources">>,
): Pick<ClusterNode, "peers" | "link"> {
  const { nodeName: node, primaryNIC: nic } = recorded;
  const nextHop = nextHopFirst(nic);
  const link = linkWitness(netlink, {
    nic,
    unused: prefixAddress(addresses.holdings.first.subnet),
    patience: 100,
    warn: (text) => telemetry.log.warn(text),
  });
  return {
    peers: {
      node,
      nic,
      ...more,
      addresses: async () => nextHop(await hostAddresses(netlink, config.bridge)),
      set: (list: PeerList | undefined) => peerRoutes.set(list),
    },
    link: { ...link, answersPing, crossesRouters: config.bgp },
  };
}
