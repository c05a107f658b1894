// Wires the route controller to the kernel and to the node's pool.

import { join } from "node:path";
import { singlePrefix } from "#core/address/prefix.ts";
import { twinPrefix } from "#core/address/twin.ts";
import { isCloud } from "#core/platforms.ts";
import { furtherPrefixes, hostedAddresses, isInService } from "#core/holdings/holdings.ts";
import { openPeerRoutePort } from "#broker/linux/peer-routes.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { type PeerRoutes, openPeerRoutes } from "#broker/peers/peer-routes.ts";
import { movedWithoutRoutes } from "#broker/peers/unrouted-reports.ts";
import type { Served } from "#broker/setup/served.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { PEERS_FILE } from "#state/member-file.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

interface Parts {
  readonly served: Served;
  readonly netlink: Netlink;
  readonly health: Health;
  readonly telemetry: Telemetry;
  readonly signal: AbortSignal;
}

export async function wirePeerRoutes(parts: Parts): Promise<PeerRoutes> {
  const { served, netlink, health, telemetry, signal } = parts;
  const { stateDir, bridge } = served.config;
  const routes = await openPeerRoutes(
    {
      port: openPeerRoutePort(netlink, bridge),
      ipv6Port: openPeerRoutePort(netlink, bridge, 6),
      path: join(stateDir, PEERS_FILE),
      own() {
        const holdings = holdingsOf(served.recorded);
        const prefix = ipv6PrefixOf(served.recorded);
        const own = [
          holdings.first.subnet,
          ...furtherPrefixes(holdings, isInService),
          ...hostedAddresses(holdings).map(singlePrefix),
        ];
        return prefix === undefined ? own : [...own, ...own.map((one) => twinPrefix(prefix, one))];
      },
      isAnnounced: served.config.bgp,
      health,
      log: (line) => telemetry.log.info(line),
    },
    signal,
  );
  served.onChange(() => routes.touch());
  if (served.config.store !== undefined && !isCloud(served.recorded.platform))
    health.warn("unrouted-addresses", () => {
      const moved = [...served.recorded.away, ...hostedAddresses(holdingsOf(served.recorded))];
      return routes.isOff() ? movedWithoutRoutes(moved) : undefined;
    });
  return routes;
}
