// The block of addresses that a node is given: what may be one, its gateway, and which of its addresses are used.

import { type Ip, ipFromNumber, ipToNumber, parseIp } from "#core/address/address.ts";
import { subnetFault } from "#core/address/node-subnet.ts";
import { failure } from "./errors.ts";
import { nodePool, poolSize } from "#core/space/pool.ts";
import {
  type Prefix,
  containsIp,
  formatPrefix,
  hasHostBits,
  overlaps,
  parsePrefix,
  prefixLast,
} from "#core/address/prefix.ts";

/** Partial pools are listed address by address in pool.json, so that the Go version reads them. */
export const LISTED_LIMIT = 65_536;

/** An IPv4 address of one of the machine's interfaces. */
export interface NicAddress {
  readonly nic: string;
  readonly ip: string;
  /** The address with its prefix length. */
  readonly cidr?: string;
}

/** The block of `--subnet`, or of the existing pool when `absent`. Throws `invalid-config`. */
export function subnetOf(text: string | undefined, absent: boolean): Prefix {
  if (text === undefined)
    throw refuse(
      "no subnet is given",
      "name the block this node may use, for example --subnet 10.77.100.0/24",
    );
  const subnet = parsePrefix(text);
  if (subnet === undefined || hasHostBits(text))
    throw refuse(
      `${absent ? "the pool's subnet" : "--subnet"} ${text} is not a block`,
      "write it as 10.77.100.0/24",
    );
  const fault = subnetFault(subnet);
  if (fault !== undefined) throw refuse(`--subnet ${text} ${fault.reason}`, fault.hint);
  return subnet;
}

/** Whether a block in CIDR notation touches the subnet. */
export const overlapsText = (block: string, subnet: Prefix): boolean => {
  const other = parsePrefix(block);
  return other !== undefined && overlaps(other, subnet);
};

/** The first address of the subnet unless one is named. Throws `invalid-config`. */
export function gatewayOf(subnet: Prefix, text: string | undefined): Ip {
  const gateway = text === undefined ? ipFromNumber(4, subnet.base + 1n) : parseIp(text);
  if (gateway === undefined || !containsIp(subnet, gateway))
    throw refuse(
      `--gateway ${text} does not lie in ${formatPrefix(subnet)}`,
      "choose an address of the subnet, or leave --gateway out",
    );
  const value = ipToNumber(gateway);
  if (value === subnet.base || value === prefixLast(subnet))
    throw refuse(
      `--gateway ${text} is the subnet's network or broadcast address`,
      "choose another address of the subnet, or leave --gateway out",
    );
  return gateway;
}

/** The links of flannel, Calico, Cilium and kube-router. */
const OVERLAY_LINK = /^(flannel[\w.-]*|tunl0|\w+\.calico|wireguard\.cali|cilium_host|kube-bridge)$/;

/** An address of the subnet on another interface would be unreachable, or make the pool's addresses so. */
export function refuseOverlap(
  subnet: Prefix,
  bridge: string,
  addresses: readonly NicAddress[],
): void {
  for (const { nic, ip, cidr } of addresses) {
    const address = parseIp(ip);
    if (address === undefined || nic === bridge || !containsIp(subnet, address)) continue;
    // flannel.1 has the network address alone, which is never allocated.
    if (ipToNumber(address) === subnet.base && cidr === `${ip}/32`) continue;
    throw refuse(
      `--subnet ${formatPrefix(subnet)} holds ${ip}, which is in use on ${nic}`,
      OVERLAY_LINK.test(nic)
        ? `an earlier pod network left ${nic}; stop that network, then run: ip address flush dev ${nic}`
        : "give a block that no interface of this machine is in",
    );
  }
}

/** How many addresses of the block can be given away. */
export function usableAddresses(subnet: Prefix, gateway: Ip): number {
  const whole = nodePool({ subnet, gateway });
  return Number(whole.sets.reduce((sum, set) => sum + poolSize(set), 0n));
}

/** The lowest `wanted` addresses; `undefined` stands for a whole subnet too large to be listed. Throws `invalid-config`. */
export function addressesOf(
  subnet: Prefix,
  gateway: Ip,
  wanted: number | undefined,
): { ips: readonly Ip[] | undefined; size: number } {
  const available = usableAddresses(subnet, gateway);
  const size = wanted ?? available;
  refuseLarger(size, subnet, available);
  if (size === available && size > LISTED_LIMIT) return { ips: undefined, size };
  if (size > LISTED_LIMIT)
    throw refuse(
      `--pool-size ${size} is part of a subnet and more than ${LISTED_LIMIT}`,
      "leave --pool-size out to use the whole subnet, or give a smaller one",
    );
  return { ips: lowestAddresses(subnet, gateway, size), size };
}

export function refuseLarger(size: number, subnet: Prefix, available: number): void {
  if (size > available)
    throw refuse(
      `--pool-size ${size} is more than the ${available} addresses of ${formatPrefix(subnet)}`,
      "give a larger --subnet or a smaller --pool-size",
    );
}

/** In ascending order, without network, broadcast and gateway; fewer where the subnet has no more. */
export function lowestAddresses(subnet: Prefix, gateway: Ip, limit: number): readonly Ip[] {
  const ips: Ip[] = [];
  const last = prefixLast(subnet);
  for (let value = subnet.base + 1n; value < last && ips.length < limit; value++) {
    const ip = ipFromNumber(subnet.family, value);
    if (ip !== gateway) ips.push(ip);
  }
  return ips;
}

export const refuse = (message: string, hint: string): Error =>
  failure("invalid-config", message, hint);
