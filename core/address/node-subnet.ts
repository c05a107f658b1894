// Which blocks can be a node's own subnet: the bridge gets an address with its length, so that it is the node's route to all of it.

import { type Prefix, formatPrefix, overlaps, parsePrefix } from "./prefix.ts";

/** Larger than any node's block; without a lower limit a prefix of length 0 would take the node's default route. */
const SHORTEST = 8;
/** Gateway and one address beside network and broadcast. */
const LONGEST = 30;
/** This network, loopback, link-local, multicast and reserved (RFC 6890). */
export const UNROUTABLE = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"].flatMap(
  (block) => parsePrefix(block) ?? [],
);

export interface SubnetFault {
  readonly reason: string;
  readonly hint: string;
}

/** Why the block cannot be a node's subnet; undefined when it can. */
export function subnetFault(subnet: Prefix): SubnetFault | undefined {
  if (subnet.family !== 4)
    return {
      reason: "is IPv6; a node's own pool is IPv4, since VMs get it by DHCP",
      hint: "give an IPv4 block",
    };
  if (subnet.length > LONGEST)
    return {
      reason: "has no address left beside the gateway",
      hint: `give a block of at least /${LONGEST}`,
    };
  if (subnet.length < SHORTEST)
    return {
      reason: "is larger than any node's block",
      hint: `give a block of at most /${SHORTEST}`,
    };
  const clash = UNROUTABLE.find((block) => overlaps(block, subnet));
  if (clash === undefined) return undefined;
  return {
    reason: `overlaps ${formatPrefix(clash)}, which cannot be routed to a host`,
    hint: "give a private block, for example 10.77.100.0/24",
  };
}
