// The kernel's state beside the routes, behind the core's Inspection port.

import type { Inspection } from "#core/ports.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import type { Namespaces } from "./process-namespaces.ts";
import { neighbours } from "./evidence.ts";
import { neighbourState } from "#broker/linux/netlink/route-codec.ts";

export function openInspection(
  netlink: Netlink,
  bridge: string,
  namespaces: Pick<Namespaces, "addresses">,
): Inspection {
  return {
    async neighbours() {
      const found = await neighbours(netlink, bridge, neighbourState.permanent);
      return found.map(({ ip, mac }) => ({ ip, mac }));
    },
    inside: () => namespaces.addresses(),
  };
}
