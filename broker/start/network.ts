// Sets up the node's network: bridge, firewall, uplinks, routes to other nodes, and the guards of the ports.

import { parsePrefix, singlePrefix } from "#core/address/prefix.ts";
import { decideAdopt } from "#core/decide/vm-leases.ts";
import { concernsVmRecord } from "#core/ledger/record.ts";
import { holdersFile } from "#state/holders-file.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { type BridgeHoldersTask, createBridgeHolders } from "#broker/holders/bridge-holders.ts";
import { interfaceIndex } from "#broker/linux/libc.ts";
import { smallestMtu } from "#broker/linux/mtu.ts";
import { namesByMac } from "#broker/linux/nic-names.ts";
import { openNodePorts, rememberNodePorts } from "#broker/linux/node-ports.ts";
import { openPeerAddresses } from "#broker/linux/ports/peer-addresses.ts";
import { listenForArp, scanBridge } from "#broker/linux/ports/port-arp.ts";
import { openUplinkRoutes } from "#broker/linux/uplink-routes.ts";
import type { NodePorts } from "#broker/node/machine.ts";
import type { PeerRoutes } from "#broker/peers/peer-routes.ts";
import { type BridgeMtu, createBridgeMtu } from "#broker/setup/bridge-mtu.ts";
import { createNodeKeeper } from "#broker/setup/node-keeper.ts";
import { nodeNetworkOf } from "#broker/setup/node-network.ts";
import { gatewayOf } from "#broker/setup/node-pool.ts";
import { nodeReports } from "#broker/setup/node-reports.ts";
import { createUplinks, withNicNames } from "#broker/setup/recorded-uplinks.ts";
import { type Host, storeGuards } from "./open.ts";
import { wirePeerRoutes } from "./peers.ts";
import { type Policies, openPolicies } from "./policies.ts";

export interface Network {
  /** pool.json with the present names of its NICs. */
  readonly poolFile: PoolFile;
  readonly mtu: BridgeMtu;
  readonly ports: NodePorts;
  readonly keeper: ReturnType<typeof createNodeKeeper>;
  readonly uplinks: ReturnType<typeof createUplinks>;
  readonly peerRoutes: PeerRoutes;
  readonly holders: BridgeHoldersTask;
  readonly policies: Policies;
}

export async function setUpNetwork(host: Host): Promise<Network> {
  const { config, services, telemetry, health, clock, netlink, kernel, served } = host;
  const now = (): number => clock.now();
  const mtu = createBridgeMtu(smallestMtu);
  const ports = host.opened.use(
    rememberNodePorts(openNodePorts(netlink, config.nodeMemoryPath, health), kernel.setsPort),
  );
  const nics = {
    byMac: async () => namesByMac(await ports.links.observe()),
    indexOf: interfaceIndex,
  };
  const poolFile = await withNicNames(host.recorded, nics.byMac);
  const peerRoutes = await wirePeerRoutes(host);
  const sourceCidrs = (): string[] =>
    [...new Set([...services.ledger.vms.all()].flatMap(({ sources }) => sources))].toSorted();
  const policies = await openPolicies(host, ports.memory);
  const keeper = createNodeKeeper({
    async network() {
      const file = await withNicNames(served.recorded, nics.byMac);
      return {
        ...nodeNetworkOf(file, served.config, await mtu.look(file), peerRoutes.ranges()),
        peerSources: peerRoutes.sources(),
        peerNics: peerRoutes.nics(),
        ipv6Nodes: peerRoutes.ipv6Nodes(),
        sourceCidrs: sourceCidrs().flatMap((text) => parsePrefix(text) ?? []),
        isPrimaryNextHop: config.store !== undefined,
      };
    },
    ports,
    now,
    ...nodeReports(health, telemetry, (port) => services.bridge.containerAt(port), services.ledger),
  });
  await keeper.apply();
  peerRoutes.onRanges(() => keeper.touch());
  let applied = sourceCidrs().join();
  services.onCommit((changes) => {
    if (!changes.some(concernsVmRecord) || sourceCidrs().join() === applied) return;
    applied = sourceCidrs().join();
    keeper.touch();
  });
  const uplinks = createUplinks({
    served,
    config,
    port: openUplinkRoutes(netlink),
    nics,
    now,
    health,
    telemetry,
    trouble: services.trouble,
  });
  served.onChange(() => {
    for (const task of [keeper, uplinks, services.guards]) task?.touch();
  });
  await uplinks?.begin(host.signal);
  const holders = createBridgeHolders({
    leasing: services.leasing,
    ports: services.guards.ports,
    wire: { scan: scanBridge, listen: listenForArp },
    file: holdersFile(config.stateDir, kernel.boot),
    addresses: host.opened.use(openPeerAddresses()),
    gatewayOf: (ip) => gatewayOf(served.recorded, ip),
    health,
    log: telemetry.log,
    trouble: (error) => services.trouble({ kind: "addresses-in-use" }, error),
  });
  // The first ARP scan would take the pods of an earlier network for VMs.
  if (config.firstTakeover) await holders.readAll();
  await startGuards(host);
  await policies.start(() => [...peerRoutes.ranges(), ...peerRoutes.nextHops().map(singlePrefix)]);
  if (!config.firstTakeover) await holders.begin();
  services.onCommit((_changes, inverses) => holders.committed(inverses));
  return { poolFile, mtu, ports, keeper, uplinks, peerRoutes, holders, policies };
}

/** At the first takeover of a bridge, running VMs keep their addresses. */
async function startGuards({ config, services, pool, health, signal }: Host): Promise<void> {
  const { guards, leasing } = services;
  const answers = config.firstTakeover ? await guards.scan(signal) : [];
  if (answers.length > 0)
    await leasing.submit("REQUEST", (ledger, moment) =>
      decideAdopt(ledger, pool, answers, config.dhcpLeaseSeconds, moment),
    );
  await guards.start(answers);
  if (config.firstTakeover) await storeGuards({ ...config, firstTakeover: false }, health);
}
