// The set elements that put one address, MAC or port under a policy. Pure.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import { OPEN } from "#core/policy/policy.ts";
import { ADDRESS_SETS, type PolicyElement, policySets } from "#broker/node/policy-sets.ts";

export interface Standing {
  /** The VM's own policy as the kernel knows it. Undefined: the node's default. */
  readonly own: string | undefined;
  /** Whether the policy in force refuses anything. */
  readonly isRestricted: boolean;
}

export function addressElements(ip: Ip, { own, isRestricted }: Standing): PolicyElement[] {
  const { senders, receivers, askers, free, usual, diverted } = ADDRESS_SETS[ipFamily(ip)];
  if (own === OPEN) return [usual, free].map((set) => ({ set, key: ip }));
  return [
    ...(own === undefined
      ? [{ set: usual, key: ip }]
      : [senders, receivers, askers].map((set) => ({ set, key: ip, policy: own }))),
    ...(isRestricted ? [{ set: diverted, key: ip }] : []),
  ];
}

export function macElements(mac: Mac, { own, isRestricted }: Standing): PolicyElement[] {
  if (!isRestricted) return [];
  const sets = own === undefined ? [policySets.macs] : [policySets.macs, policySets.confined];
  return sets.map((set) => ({ set, key: mac }));
}

/** For the port of a restricted VM. */
export const portElement = (name: string): PolicyElement => ({ set: policySets.ports, key: name });

/** For a VM that shares a floating address. An open one needs them too, because its partner may be restricted. */
export const partnerElements = (port: string, ips: readonly Ip[]): PolicyElement[] => [
  { set: policySets.partners, key: port },
  ...ips.map((ip) => ({ set: ADDRESS_SETS[ipFamily(ip)].partners, key: ip })),
];
