// Which address of the primary NIC the other nodes route through. A virtual address can move to another node, so it never is.

import type { Ip } from "#core/address/address.ts";
import { containsIp, isSingle } from "#core/address/prefix.ts";
import type { HostRouting } from "#core/cluster/peer-routes.ts";

type Addresses = HostRouting["addresses"];

/** kube-vip and keepalived add a /32 inside the interface's network. kube-vip also marks it as deprecated. */
export const isVirtual = (
  { ip, network, nic, deprecated }: Addresses[number],
  all: Addresses,
): boolean =>
  deprecated === true ||
  (isSingle(network) &&
    all.some(
      (other) =>
        other.nic === nic &&
        other.ip !== ip &&
        !isSingle(other.network) &&
        containsIp(other.network, ip),
    ));

/**
 * The result puts the next hop first, and lists virtual addresses without their interface. It remembers both, because the node's own
 * address may be missing for a moment and then return behind the others.
 */
export function nextHopFirst(nic: string): (all: Addresses) => Addresses {
  let virtual = new Set<Ip>();
  let chosen: Ip | undefined;
  return (all) => {
    const ofNic = all.filter((address) => address.nic === nic);
    virtual = new Set(
      ofNic.filter((one) => virtual.has(one.ip) || isVirtual(one, all)).map(({ ip }) => ip),
    );
    const rank = ({ ip, network }: Addresses[number]): number =>
      ip === chosen ? 0 : isSingle(network) ? 2 : 1;
    const real = ofNic.filter(({ ip }) => !virtual.has(ip)).toSorted((a, b) => rank(a) - rank(b));
    chosen = real[0]?.ip;
    const others = all.filter((one) => !real.includes(one));
    return [...real, ...others.map((one) => (one.nic === nic ? { ...one, nic: "" } : one))];
  };
}
