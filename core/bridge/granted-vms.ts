// Finds the VMs that the operator has granted more than their own address, and the ports on which they run.

import { type Ip, type Mac, ipv4FromUint } from "#core/address/address.ts";
import { type Prefix, formatPrefix, overlaps, parsePrefix } from "#core/address/prefix.ts";
import type { RouteSetting } from "#core/dhcp-values.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { isFloating } from "#core/ledger/static-lease.ts";
import type { CommittedLeases } from "./committed-leases.ts";
import type { PortTable } from "./port-table.ts";

interface Source {
  readonly name: string;
  readonly prefixes: readonly Prefix[];
  /** The other VMs with an overlapping prefix. The node's routes cannot tell such VMs apart. */
  readonly overlapping: readonly string[];
}

/** What the VM records and `dhcp.routes` say. */
export interface VmGrants {
  readonly sources: readonly Source[];
  readonly routers: readonly Ip[];
  /** The routers' destinations in CIDR notation. */
  readonly routed: readonly string[];
  readonly hasPartners: boolean;
}

export interface Station {
  readonly vm: string;
  readonly mac: Mac;
  readonly index: number;
  readonly port: string;
  readonly ips: readonly Ip[];
}
interface Placed {
  /** The MACs that are on a port now. */
  readonly stations: readonly Station[];
}

export interface GrantedVms {
  readonly floating: readonly (Placed & { readonly ip: Ip; readonly members: readonly string[] })[];
  readonly sources: readonly (Placed & Source & { readonly ips: readonly Ip[] })[];
  /** `isLocal`: only a guest of this node can have the address. */
  readonly routers: readonly (Placed & { readonly ip: Ip; readonly isLocal: boolean })[];
}

export interface GrantSite {
  readonly ledger: Ledger;
  readonly isOfPool: (ip: Ip) => boolean;
  readonly table: PortTable;
  readonly leases: CommittedLeases;
  readonly macsOf: (vm: string) => readonly Mac[];
}

/** Under strict isolation, a common prefix connects no VMs. */
export function vmGrantsOf(
  { vms, reservations }: Ledger,
  routes: readonly RouteSetting[],
  { strict, gateways }: { readonly strict: boolean; readonly gateways: readonly Ip[] },
): VmGrants {
  const all = [...vms.all()]
    .filter(({ sources }) => sources.length > 0)
    .toSorted((one, other) => (one.name < other.name ? -1 : 1))
    .map(({ name, sources }) => ({
      name,
      prefixes: sources.flatMap((text) => parsePrefix(text) ?? []),
    }));
  const sources = all.map((vm) => {
    const meets = (prefix: Prefix): boolean => vm.prefixes.some((own) => overlaps(own, prefix));
    const others = strict ? [] : all.filter((other) => other !== vm && other.prefixes.some(meets));
    return { ...vm, overlapping: others.map(({ name }) => name) };
  });
  const notVms = [undefined, ipv4FromUint(0), ...gateways];
  const throughVms = routes.filter(({ router }) => !notVms.includes(router));
  return {
    sources,
    routers: [...new Set(throughVms.flatMap(({ router }) => router ?? []))],
    routed: [...new Set(throughVms.map(({ destination }) => formatPrefix(destination)))],
    hasPartners:
      sources.some(({ overlapping }) => overlapping.length > 0) ||
      [...reservations.floating()].some(({ members = [] }) => members.length > 1),
  };
}

export function grantedVms(site: GrantSite, grants: VmGrants): GrantedVms {
  const { ledger, isOfPool, table, leases, macsOf } = site;
  function stationOf(vm: string, mac: Mac | undefined): Station[] {
    const facts = mac && table.facts(table.presentOn(mac) ?? 0);
    if (!mac || !facts) return [];
    return [
      { vm, mac, index: facts.index, port: facts.name, ips: leases.of(mac).map(({ ip }) => ip) },
    ];
  }
  const stationsOf = (vm: string): Station[] => macsOf(vm).flatMap((mac) => stationOf(vm, mac));
  const floating = [...ledger.reservations.floating()].flatMap(({ ip, members = [] }) => {
    const lease = ledger.lease(ip);
    return lease && isFloating(lease) ? { ip, members, stations: members.flatMap(stationsOf) } : [];
  });
  return {
    floating,
    sources: grants.sources.map((vm) => ({
      ...vm,
      stations: stationsOf(vm.name),
      ips: macsOf(vm.name).flatMap((mac) => leases.of(mac).map(({ ip }) => ip)),
    })),
    routers: grants.routers.map((ip) => ({
      ip,
      isLocal: isOfPool(ip) || ledger.reservations.at(ip) !== undefined,
      stations: floating.find((one) => one.ip === ip)?.stations ?? stationOf(ip, leases.macOf(ip)),
    })),
  };
}
