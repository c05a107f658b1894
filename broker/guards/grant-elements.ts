// Translates the grants of VMs into set elements. Pure.

import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, prefixAddress, prefixLast } from "#core/address/prefix.ts";
import type { GrantedVms, Station } from "#core/bridge/granted-vms.ts";
import { guardSets as sets } from "#broker/node/guard-sets.ts";
import type { SetElement } from "./guard-tables.ts";
import { element } from "./port-elements.ts";

/** A router talks directly with all VMs, and a partner with its partners. */
export type DirectRole = "router" | "partner";

const BROADCAST = "ff:ff:ff:ff:ff:ff";
const rangeOf = (prefix: Prefix): readonly Ip[] => [
  prefixAddress(prefix),
  ipFromNumber(4, prefixLast(prefix)),
];

/** `roles` is by port index. */
export function grantElements({ floating, sources, routers }: GrantedVms): {
  readonly elements: readonly SetElement[];
  readonly roles: ReadonlyMap<number, DirectRole>;
} {
  const elements = [element(sets.directMacs, BROADCAST)];
  const roles = new Map<number, DirectRole>();
  const ipsOf = ({ vm, ips }: Station): readonly Ip[] => [
    ...ips,
    ...floating.filter(({ members }) => members.includes(vm)).map(({ ip }) => ip),
  ];
  function connect(station: Station, others: readonly Station[]): void {
    const { vm, mac, index, port } = station;
    roles.set(index, "partner");
    elements.push(element(sets.directMacs, mac));
    for (const other of others.filter((one) => one.vm !== vm && one.port !== port)) {
      elements.push(element(sets.partners, port, other.port));
      for (const from of ipsOf(station))
        elements.push(...ipsOf(other).map((to) => element(sets.partnerIps, from, to)));
    }
  }
  for (const { ip, members, stations } of floating) {
    elements.push(element(sets.leased, ip), element(sets.vms, ip));
    for (const station of stations) {
      elements.push(element(sets.addresses, station.port, station.mac, ip));
      if (members.length > 1) connect(station, stations);
    }
  }
  for (const { prefixes, overlapping, stations } of sources) {
    const ranges = prefixes.map(rangeOf);
    const partners = sources.filter(({ name }) => overlapping.includes(name));
    elements.push(...ranges.map((range) => element(sets.behindVms, ...range)));
    for (const station of stations) {
      elements.push(...ranges.map((range) => element(sets.prefixes, station.port, ...range)));
      for (const partner of partners) {
        connect(station, partner.stations);
        elements.push(...partner.ips.map((ip) => element(sets.onLink, station.port, ip)));
      }
    }
  }
  for (const { ip, isLocal, stations } of routers) {
    // Also while the router is off: the node must not take the packets in its place.
    if (isLocal) elements.push(element(sets.nextHops, ip));
    for (const { mac, index, port, ips } of stations) {
      elements.push(...[ip, ...ips].map((one) => element(sets.routerIps, one)));
      roles.set(index, "router");
      elements.push(element(sets.routers, port), element(sets.routerSources, port));
      elements.push(element(sets.directMacs, mac), element(sets.routerMacs, mac));
    }
  }
  return { elements, roles };
}
