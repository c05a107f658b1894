// Decides the node's routes to VMs' source prefixes. A route of the operator always wins.

import { type Ip, familyBits } from "#core/address/address.ts";
import { type Prefix, containsPrefix, formatPrefix } from "#core/address/prefix.ts";
import { twinBits, twinOf, twinPrefix } from "#core/address/twin.ts";
import { SHORTEST_SOURCE } from "#core/ledger/vm-records.ts";
import type { GrantedVms } from "./granted-vms.ts";

export interface SourceRoute {
  readonly destination: Prefix;
  readonly gateway?: Ip | undefined;
}

/** The main table without the leases' routes. */
export interface StandingRoutes {
  readonly ours: readonly SourceRoute[];
  readonly foreign: readonly SourceRoute[];
}

export interface SourceRoutePlan {
  readonly add: readonly SourceRoute[];
  readonly remove: readonly SourceRoute[];
  /** Prefixes that the operator's route decides, each with that route. */
  readonly yielded: readonly (readonly [wanted: SourceRoute, foreign: SourceRoute])[];
}

/** One route for each prefix. Of several VMs, it uses their floating address, else the first VM that runs. */
export function sourceRoutesOf({ sources, floating }: GrantedVms): readonly SourceRoute[] {
  const claims = sources.flatMap((vm) => vm.prefixes.map((destination) => ({ vm, destination })));
  const byPrefix = Map.groupBy(claims, ({ destination }) => formatPrefix(destination));
  return [...byPrefix.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const vms = [first, ...others].map(({ vm }) => vm).filter(({ ips }) => ips.length > 0);
    const names = [first, ...others].map(({ vm }) => vm.name);
    const shared = floating.find(({ members }) => members.every((name) => names.includes(name)));
    const own = (vms.find(({ stations }) => stations.length > 0) ?? vms[0])?.ips[0];
    const gateway = others.length > 0 ? (shared?.ip ?? own) : (own ?? shared?.ip);
    return gateway === undefined ? [] : { destination: first.destination, gateway };
  });
}

/** Adds the twin of each route. Behind a prefix longer than /96, a source prefix has no twin. */
export function withTwinSources(
  routes: readonly SourceRoute[],
  prefix: Prefix | undefined,
): readonly SourceRoute[] {
  if (prefix === undefined || twinBits(prefix) < 32) return routes;
  const twins = routes.map(({ destination, gateway }) => ({
    destination: twinPrefix(prefix, destination),
    gateway: gateway && twinOf(prefix, gateway),
  }));
  return [...routes, ...twins];
}

const textOf = ({ destination, gateway }: SourceRoute): string =>
  `${formatPrefix(destination)} ${gateway}`;

function without(routes: readonly SourceRoute[], others: readonly SourceRoute[]): SourceRoute[] {
  const texts = new Set(others.map(textOf));
  return routes.filter((route) => !texts.has(textOf(route)));
}

export function planSourceRoutes(
  wanted: readonly SourceRoute[],
  { ours, foreign }: StandingRoutes,
): SourceRoutePlan {
  // A shorter route is a default route, or one of the halves by which a VPN overrides it.
  const specific = foreign
    .filter(
      ({ destination: { family, length } }) => length >= familyBits(family) - 32 + SHORTEST_SOURCE,
    )
    .toSorted((one, other) => other.destination.length - one.destination.length);
  const kept: SourceRoute[] = [];
  const yielded: [SourceRoute, SourceRoute][] = [];
  for (const route of wanted) {
    const theirs = specific.find((one) => containsPrefix(one.destination, route.destination));
    if (theirs === undefined) kept.push(route);
    else yielded.push([route, theirs]);
  }
  return { add: without(kept, ours), remove: without(ours, kept), yielded };
}

export interface SourceRoutePort {
  /** With `hasIpv6` false, IPv6 routes are read only if there are IPv4 routes of ours, whose twins may be left. */
  observe(hasIpv6?: boolean): Promise<StandingRoutes>;
  /** Returns the kernel's first refusal, after it has tried every change. */
  apply(plan: Pick<SourceRoutePlan, "add" | "remove">): Promise<Error | undefined>;
}
