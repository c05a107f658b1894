// The routes to other nodes' blocks in the kernel's main table.

import { ipFamily } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { type HostRouting, type PeerRoute, routeText } from "#core/cluster/peer-routes.ts";
import type { PeerRoutePort } from "#broker/peers/peer-routes.ts";
import { openLinks } from "./links.ts";
import { proxyKeeper } from "./proxy-neighbours.ts";
import { type NetlinkRequest, messageType } from "#broker/linux/netlink/netlink-codec.ts";
import { NetlinkError, errno } from "#broker/linux/netlink/netlink-error.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { readPrefixRoute, routeRequest } from "#broker/linux/netlink/policy-codec.ts";
import { MAIN_TABLE, ROUTE_PROTOCOL, everyIpv4Entry } from "#broker/linux/netlink/route-codec.ts";

/** Above the default, so that a lease's route and an operator's route both win, and neither is replaced. */
const METRIC = 204;

/** The IPv4 addresses of every interface but the guests' bridge. */
export async function hostAddresses(
  netlink: Netlink,
  bridge: string,
): Promise<HostRouting["addresses"]> {
  return (await openLinks(netlink).observe())
    .filter(({ name }) => name !== bridge)
    .flatMap(({ name: nic, addresses }) =>
      addresses
        .filter(({ ip, global }) => global && ipFamily(ip) === 4)
        .map(({ ip, length }) => ({ ip, network: prefixOf(ip, length), nic })),
    );
}

export function openPeerRoutePort(netlink: Netlink, bridge: string): PeerRoutePort {
  return {
    async observe() {
      const routes = (await netlink.dump(messageType.getRoute, everyIpv4Entry(), readPrefixRoute))
        .filter(({ table, destination }) => table === MAIN_TABLE && destination.length > 0)
        .map((route) => ({
          block: route.destination,
          via: route.gateway,
          isOurs: route.protocol === ROUTE_PROTOCOL,
        }));
      return {
        addresses: await hostAddresses(netlink, bridge),
        ours: routes.flatMap(({ block, via, isOurs }) => (isOurs && via ? { block, via } : [])),
        foreign: routes.filter(({ isOurs }) => !isOurs),
      };
    },
    proxy: proxyKeeper(netlink),
    async apply({ set, remove }) {
      const answers = await netlink.request([
        ...set.map((route) => request("set", route)),
        ...remove.map((route) => request("delete", route)),
      ]);
      return answers.flatMap((error) =>
        error instanceof NetlinkError && error.errno === errno.noProcess ? [] : (error ?? []),
      );
    },
  };
}

function request(op: "set" | "delete", route: PeerRoute): NetlinkRequest {
  const fields = { destination: route.block, gateway: route.via, table: MAIN_TABLE };
  const what = `${op} the route ${routeText(route)}`;
  // Without a metric, a deletion matches any.
  return op === "set"
    ? routeRequest("add", { ...fields, metric: METRIC }, what)
    : routeRequest(op, fields, what);
}
