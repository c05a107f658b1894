// Checks floating addresses and source prefixes against the networks that a node knows.

import { type Ip, ipToNumber } from "./address.ts";
import { UNROUTABLE } from "./node-subnet.ts";
import { type Prefix, containsIp, formatPrefix, overlaps, prefixLast } from "./prefix.ts";
import type { Pool } from "./range.ts";

export interface NamedNetwork {
  readonly prefix: Prefix;
  /** For messages, such as `the cluster's range`. */
  readonly what: string;
}

export interface NodeSite {
  /** The subnets that this node owns as a whole. */
  readonly subnets: readonly Prefix[];
  /** Whether the node receives the packets of all their addresses, and not only those of its pool. */
  readonly areSubnetsRouted: boolean;
  /** Addresses of these subnets that the host or another node uses. */
  readonly taken: readonly NamedNetwork[];
  /** The pool's subnets, the host's networks and the cluster's ranges. */
  readonly networks: readonly NamedNetwork[];
}

/** What the pool alone tells. No address outside it is known to be spare. */
export function siteOfPool({ sets }: Pool): NodeSite {
  const subnets = new Map(sets.flat().map(({ subnet }) => [formatPrefix(subnet), subnet]));
  const networks = Array.from(subnets.values(), (prefix) => ({
    prefix,
    what: "the pool's subnet",
  }));
  return { subnets: [], areSubnetsRouted: false, taken: [], networks };
}

/** Why an address outside the pool cannot be a floating one. Undefined if it can. */
export function spareAddressFault({ subnets, taken }: NodeSite, ip: Ip): string | undefined {
  const subnet = subnets.find((one) => containsIp(one, ip));
  if (subnet === undefined) return "outside this node's subnets";
  if ([subnet.base, prefixLast(subnet)].includes(ipToNumber(ip)))
    return "the subnet's network or broadcast address";
  return taken.find(({ prefix }) => containsIp(prefix, ip))?.what;
}

/** Why an address outside the pool cannot be a static host's. Undefined if it can. */
export const staticHostFault = (site: NodeSite, ip: Ip): string | undefined =>
  spareAddressFault(site, ip) ??
  (site.areSubnetsRouted ? undefined : "not routed to this node by the cloud");

/** The network that a VM could impersonate if it sent from the prefix. Undefined if there is none. */
export function sourceFault({ networks }: NodeSite, source: Prefix): string | undefined {
  const special = UNROUTABLE.map((prefix) => ({ prefix, what: "the special-purpose range" }));
  const hit = [...networks, ...special].find(({ prefix }) => overlaps(prefix, source));
  return hit && `${hit.what} ${formatPrefix(hit.prefix)}`;
}
