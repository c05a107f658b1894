// What decides whether this node can enforce a policy: its MAC check, and its router VMs.

import type { Ip } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { parseRoute } from "#core/dhcp-values.ts";
import { guardSets } from "#broker/node/guard-sets.ts";
import type { Host } from "./open.ts";

export const checksMacs = ({ config, kernel }: Host): boolean =>
  config.guestMacCheck && kernel.sets.keys(guardSets.alive) !== undefined;

/** The routes of `dhcp.routes` whose router is not the node. */
export function routesThroughVms(host: Host): readonly { destination: Prefix; router: Ip }[] {
  const notVms = ["0.0.0.0", ...host.blocks().map(({ gateway }) => gateway)];
  return host.served.config.dhcpRoutes
    .map(parseRoute)
    .filter((route) => typeof route !== "string")
    .flatMap(({ destination, router }) =>
      router === undefined || notVms.includes(router) ? [] : { destination, router },
    );
}
