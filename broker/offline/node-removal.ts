// One-off work on the node for commands that run without the broker: what teardown would take away, and taking it away.

import { openLinks } from "#broker/linux/links.ts";
import { smallestMtu } from "#broker/linux/mtu.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { namesByMac } from "#broker/linux/nic-names.ts";
import { openNodePorts } from "#broker/linux/node-ports.ts";
import { openPeerRoutePort } from "#broker/linux/peer-routes.ts";
import type { PeerRoutePort } from "#broker/peers/peer-routes.ts";
import { type PeerRoute, routeText } from "#core/cluster/peer-routes.ts";
import { openRouteTable } from "#broker/linux/route-table.ts";
import { openSourceRoutes } from "#broker/linux/source-routes.ts";
import { openUplinkRoutes } from "#broker/linux/uplink-routes.ts";
import type { NodeNetwork } from "#broker/node/desired.ts";
import type { NodePorts } from "#broker/node/machine.ts";
import { type Extent, planNodeTeardown, teardownNode } from "#broker/node/teardown.ts";
import { type UplinkPort, describeUplinkChange, uplinkRemovals } from "#broker/node/uplinks.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import type { SourceRoute, SourceRoutePort } from "#core/bridge/source-routes.ts";
import { BrokerError } from "#core/errors.ts";
import type { RouteTable } from "#core/ports.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { withWantedPrefix } from "#config/in-force.ts";
import type { Config } from "#config/load.ts";
import { nodeNetworkOf } from "#broker/setup/node-network.ts";
import { withNicNames } from "#broker/setup/recorded-uplinks.ts";

/** One line for each thing of ours on this node, in the order in which they would be removed. */
export function planNodeRemoval(
  config: Config,
  pool: PoolFile,
  extent?: Extent,
): Promise<readonly string[]> {
  return withNode(config, pool, async ({ network, ports, routes, uplinks, sources, ...node }) => [
    ...(await sourceRemovals(sources, extent)).map(
      ({ destination, gateway }) => `delete the route ${formatPrefix(destination)} via ${gateway}`,
    ),
    ...(await peerRemovals(node)).map((route) => `delete the route ${routeText(route)}`),
    ...uplinkRemovals(await uplinks.observe()).map(describeUplinkChange),
    ...(await planNodeTeardown(network, ports, routes, extent)),
  ]);
}

/** Removes them. Throws a BrokerError that names what could not be removed; running it again goes on from there. */
export async function removeNode(config: Config, pool: PoolFile, extent?: Extent): Promise<void> {
  const told = await withNode(config, pool, async (node) => {
    const { network, ports, routes, uplinks, peers, ipv6Peers, sources } = node;
    const refusals = [
      ...(await peers.apply({ set: [], remove: await peerRemovals(node) })),
      ...(await peers.proxy([], [])),
      ...(await ipv6Peers.proxy([], [])),
      await sources.apply({ add: [], remove: await sourceRemovals(sources, extent) }),
      ...(await peers.announce([])),
      ...(await ipv6Peers.announce([])),
    ];
    const removals = uplinkRemovals(await uplinks.observe());
    const answers = await uplinks.apply(removals);
    const { problems } = await teardownNode(network, ports, routes, extent);
    return [
      ...[...refusals, ...answers].flatMap((error) => (error === undefined ? [] : [error.message])),
      ...problems.map(({ item, error }) => `${item}: ${error.message}`),
    ];
  });
  if (told.length === 0) return;
  throw new BrokerError("system-failure", `not everything could be removed: ${told.join("; ")}`, {
    hint: "remove the cause and run cocoon-net teardown again",
  });
}

const peerRemovals = async ({
  peers,
  ipv6Peers,
}: Pick<Node, "peers" | "ipv6Peers">): Promise<readonly PeerRoute[]> => [
  ...(await peers.observe()).ours,
  ...(await ipv6Peers.observe()).ours,
];

const sourceRemovals = async (
  port: SourceRoutePort,
  extent?: Extent,
): Promise<readonly SourceRoute[]> => (extent === "rules" ? [] : (await port.observe()).ours);

interface Node {
  readonly sources: SourceRoutePort;
  readonly peers: PeerRoutePort;
  readonly ipv6Peers: PeerRoutePort;
  readonly network: NodeNetwork;
  readonly ports: NodePorts;
  readonly routes: RouteTable;
  readonly uplinks: UplinkPort;
}

async function withNode<Outcome>(
  config: Config,
  pool: PoolFile,
  work: (node: Node) => Promise<Outcome>,
): Promise<Outcome> {
  await using netlink = openNetlink();
  const file = await withNicNames(pool, async () => namesByMac(await openLinks(netlink).observe()));
  const mtu = await smallestMtu([file.primaryNIC, ...file.secondaryNICs]);
  // Awaited here: the sockets are closed on the way out.
  return await work({
    network: nodeNetworkOf(withWantedPrefix(file, config), config, mtu),
    ports: openNodePorts(netlink, config.nodeMemoryPath),
    routes: openRouteTable({ netlink, bridge: config.bridge }),
    uplinks: openUplinkRoutes(netlink),
    sources: openSourceRoutes(netlink, config.bridge),
    peers: openPeerRoutePort(netlink, config.bridge),
    ipv6Peers: openPeerRoutePort(netlink, config.bridge, 6),
  });
}
