// Opens DHCP on the bridge: the server, its socket, and the tasks that watch both.

import { trustedHostName } from "#core/ledger/vm-hosts.ts";
import { type DhcpServer, type VmLeasing, createDhcpServer } from "#broker/dhcp/server.ts";
import { dhcpRequest } from "#broker/firewall/paths.ts";
import { createLostRequests } from "#broker/guards/lost-requests.ts";
import { missedRequests } from "#broker/guards/missed-requests.ts";
import { type RogueWatch, rogueWatchOf } from "#broker/guards/rogue-watch.ts";
import type { Keeper } from "#broker/keeper.ts";
import { interfaceIndex } from "#broker/linux/libc.ts";
import { blockedPaths } from "#broker/linux/packet-filters.ts";
import { openDhcpSocket } from "#broker/linux/packets/dhcp-socket.ts";
import { openReplyTap } from "#broker/linux/packets/reply-tap.ts";
import { openPortMtus } from "#broker/linux/port-mtu.ts";
import { type FollowedDhcpSettings, followDhcpSettings } from "#broker/setup/dhcp-settings.ts";
import { gatewayOf } from "#broker/setup/node-pool.ts";
import { createDhcpKeeper } from "#broker/setup/socket-keeper.ts";
import type { Task } from "#broker/task.ts";
import { type Ipv6, wireIpv6 } from "./ipv6.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

export interface Dhcp {
  readonly server: DhcpServer;
  readonly settings: FollowedDhcpSettings;
  /** Opens the socket again on a new bridge. */
  readonly keeper: Keeper;
  readonly rogues: RogueWatch;
  readonly ipv6: Ipv6;
  readonly tasks: readonly Task[];
}

export async function openDhcp(host: Host, network: Network, leasing: VmLeasing): Promise<Dhcp> {
  const { config, clock, telemetry, health, services, served, opened } = host;
  const { poolFile, mtu } = network;
  const { bridge, dhcpAllowRelay: allowRelay } = config;
  const { effects, guards, trouble } = services;
  const settings = opened.use(followDhcpSettings({ served, mtu, health }));
  const socket = opened.use(
    await openDhcpSocket({
      bridge,
      address: poolFile.gateway,
      allowRelay,
      trouble: (error) => trouble({ kind: "dhcp-socket" }, error),
    }),
  );
  const portMtu = opened.use(openPortMtus()).of;
  const { links } = services.bridge;
  const missed = missedRequests(host.kernel.logs?.requests, {
    isPort: (index) => links.isOnBridge(links.get(index)),
    isGateway: (ip) => gatewayOf(served.recorded, ip) === ip,
  });
  const missedPorts = new WeakMap(missed.map(({ datagram, port }) => [datagram, port]));
  const server = createDhcpServer({
    socket: {
      receive(handler) {
        for (const { datagram, source } of missed.splice(0)) handler(datagram, source);
        socket.receive(handler);
        guards.receive(handler);
      },
      send: (reply, destination, verb) =>
        void effects
          .reply([verb], () => socket.send(reply, destination))
          .catch((error: Error) => trouble({ kind: "dhcp-reply" }, error)),
    },
    leasing,
    findPort: (datagram, request) =>
      missedPorts.get(datagram) ?? guards.findPort(datagram, request),
    nameOf: (mac) => trustedHostName(services.ledger, mac),
    portMtu,
    settings: settings.current(),
    now: () => clock.now(),
    random: Math.random,
    onEvent: (event) => telemetry.record(event),
  });
  settings.onChange((changed) => server.configure(changed));
  const tap = opened.use(openReplyTap(bridge));
  const rogues = rogueWatchOf({ tap, clock, telemetry, health, seenOn: guards.seenOn, trouble });
  const keeper = createDhcpKeeper({
    socket,
    bridgeIndex: () => interfaceIndex(bridge),
    reopened: () => telemetry.log.info({ bridge }, "DHCP follows the new bridge"),
    trouble,
  });
  const lost = createLostRequests({
    bridge,
    socket,
    findBlocked: async () => (await blockedPaths([dhcpRequest(bridge)], true))[0],
    health,
    log: telemetry.log,
    trouble,
  });
  const ipv6 = wireIpv6(host, network, { leasing, tally: server.counters, settings, portMtu });
  return { server, settings, keeper, rogues, ipv6, tasks: [rogues, keeper, lost, ipv6] };
}
