// The routes to VMs' source prefixes in the kernel's main table.

import type { Family } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import type { SourceRoute, SourceRoutePort } from "#core/bridge/source-routes.ts";
import { messageType } from "#broker/linux/netlink/netlink-codec.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { everyEntry, readPrefixRoute, routeRequest } from "#broker/linux/netlink/policy-codec.ts";
import { MAIN_TABLE, ROUTE_PROTOCOL } from "#broker/linux/netlink/route-codec.ts";
import { interfaceIndex } from "./libc.ts";

/** The controllers of host routes and peer routes remove every route of their protocol that they do not know. */
const PROTOCOL = ROUTE_PROTOCOL + 1;
/** Above the default, so that an operator can add a route to the same prefix. */
const METRIC = 205;
/** RTNH_F_ONLINK: the VM's own route may come later. */
const ON_LINK = 4;

export function openSourceRoutes(netlink: Netlink, bridge: string): SourceRoutePort {
  function request(op: "add" | "delete", { destination, gateway }: SourceRoute) {
    const fields = { destination, gateway, table: MAIN_TABLE, protocol: PROTOCOL, metric: METRIC };
    const link = op === "add" ? { link: interfaceIndex(bridge) ?? 0, flags: ON_LINK } : {};
    return routeRequest(
      op,
      { ...fields, ...link },
      `${op} a route to ${formatPrefix(destination)}`,
    );
  }
  const read = (family: Family) =>
    netlink.dump(messageType.getRoute, everyEntry(family), (one) => readPrefixRoute(one, family));
  return {
    async observe(hasIpv6 = true) {
      const ipv4 = await read(4);
      const mayHaveTwins = hasIpv6 || ipv4.some(({ protocol }) => protocol === PROTOCOL);
      const all = mayHaveTwins ? [...ipv4, ...(await read(6))] : ipv4;
      const main = all.filter(({ table }) => table === MAIN_TABLE);
      return {
        ours: main.filter(({ protocol }) => protocol === PROTOCOL),
        // The route to the node from which a VM has just come goes in a moment.
        foreign: main.filter(
          ({ protocol }) => protocol !== PROTOCOL && protocol !== ROUTE_PROTOCOL,
        ),
      };
    },
    async apply({ add, remove }) {
      const answers = await netlink.request([
        ...remove.map((route) => request("delete", route)),
        ...add.map((route) => request("add", route)),
      ]);
      return answers.find((answer) => answer !== undefined);
    },
  };
}
