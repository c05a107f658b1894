// Wires the IPv6 prefix of a cluster on platform local.

import type { AddressOwner } from "#broker/addresses/owner.ts";
import { followClusterPrefix } from "#broker/cluster/cluster-prefix.ts";
import type { PeerFeedOptions } from "#broker/cluster/peer-feed.ts";
import { ipv6NextHops } from "#broker/linux/peer-routes.ts";
import type { Task } from "#broker/task.ts";
import { refuseIpv6Prefix } from "#provision/ipv6-prefix.ts";
import type { Host } from "./open.ts";

export function wireClusterIpv6(
  { config, recorded, served, netlink, health }: Host,
  owner: AddressOwner,
): Task & NonNullable<PeerFeedOptions["ipv6"]> {
  const task = followClusterPrefix({
    owner,
    health,
    inForce: () => served.recorded.ipv6Prefix,
    check: (next, before) => refuseIpv6Prefix(next, before, config.bridge),
  });
  served.onChange(() => task.touch());
  return { ...task, nextHops: () => ipv6NextHops(netlink, recorded.primaryNIC) };
}
