// Which address a pool gives next, and which ones it can give at all: host-local's round robin without its walk.

import { type Family, type Ip, ipFamily, ipToNumber } from "#core/address/address.ts";
import {
  type Prefix,
  containsIp,
  formatPrefix,
  prefixLast,
  singlePrefix,
} from "#core/address/prefix.ts";
import {
  type Pool,
  type Range,
  type RangeSet,
  exclusionBefore,
  placeIn,
} from "#core/address/range.ts";
import { type Span, countWithin, spanOf, without as withoutHoles } from "#core/address/span.ts";
import { BrokerError } from "#core/errors.ts";
import type { TakenPrefixes } from "./space.ts";

/**
 * The first free prefix of this length behind `after`, range by range in the order of the set, starting over once at its
 * beginning; `after` itself is tried last. Without `after`, or when it lies in none of the ranges, the search begins at the
 * first range. A single address is a prefix of its family's whole length. Undefined when nothing is free.
 */
export function nextFree(
  set: RangeSet,
  length: number,
  after: Ip | undefined,
  space: TakenPrefixes,
): Prefix | undefined {
  const value = after === undefined ? -1n : ipToNumber(after);
  const place = after === undefined ? -1 : placeIn(set, ipFamily(after), value);
  const current = set[place];
  if (current !== undefined) {
    const found = firstIn(current, length, value + 1n, space);
    if (found !== undefined) return found;
  }
  for (let step = 1; step <= set.length; step++) {
    const range = set[(place + step) % set.length];
    const found = range && firstIn(range, length, range.first, space);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Whether the set can give the address: it lies in a range of it and is not excluded. */
export function isAllocatable(set: RangeSet, ip: Ip): boolean {
  const value = ipToNumber(ip);
  const range = set[placeIn(set, ipFamily(ip), value)];
  if (range === undefined) return false;
  const exclusion = exclusionBefore(range, value);
  return exclusion === undefined || value > prefixLast(exclusion);
}

/** Whether any set of the pool can give the address. */
export const isOfPool = (pool: Pool, ip: Ip): boolean =>
  pool.sets.some((set) => isAllocatable(set, ip));

/** The place of the pool's first set of this family; -1 when it has none. */
export const placeOfFamily = (pool: Pool, family: Family): number =>
  pool.sets.findIndex((set) => set[0]?.family === family);

/** How many single addresses the set can give in all. */
export function poolSize(set: RangeSet): bigint {
  let size = sizes.get(set);
  if (size === undefined) {
    size = set.reduce((sum, range) => sum + rangeSize(range), 0n);
    sizes.set(set, size);
  }
  return size;
}

/** Sets never change, and every DISCOVER asks. */
const sizes = new WeakMap<RangeSet, bigint>();

/** A block of a node's addresses. */
export interface NodeBlock {
  readonly subnet: Prefix;
  readonly gateway: Ip;
  /** The addresses that the cloud routes to this node, in any order; without them, those of the subnet. */
  readonly ips?: readonly Ip[] | undefined;
  /** The number of the part to which each of `ips` belongs; without it they are one. */
  readonly parts?: ReadonlyMap<string, number> | undefined;
}

/** What both sets can give, in the ranges of the second; a subnet of both has one gateway. */
export function commonRanges(one: RangeSet, other: RangeSet): RangeSet {
  const [ours, theirs] = [ascending(one), ascending(other)];
  const common: Range[] = [];
  let [left, right] = [0, 0];
  for (;;) {
    const [own, next] = [ours[left], theirs[right]];
    if (own === undefined || next === undefined) return common;
    const first = own.first > next.first ? own.first : next.first;
    const last = own.last < next.last ? own.last : next.last;
    if (first <= last) common.push({ ...next, first, last });
    if (own.last < next.last) left++;
    else right++;
  }
}

const ascending = (set: RangeSet): RangeSet =>
  set.toSorted((one, other) => (one.first < other.first ? -1 : 1));

/** The name of the node's own pool, under which a conf may ask for it. */
export const NODE_POOL = "node";

/** What a node gives addresses from. */
export interface NodePoolOptions extends NodeBlock {
  /** Beside the subnet, none overlapping another. */
  readonly blocks?: readonly NodeBlock[];
  /** Addresses of these blocks that live on other nodes. */
  readonly away?: readonly Ip[];
}

/**
 * The node's own pool. Gateways and the network and broadcast addresses of its subnets are never in it; a subnet of two
 * addresses or one has neither (RFC 3021, RFC 6164). Throws `invalid-config` for an address outside its subnet.
 */
export function nodePool({ blocks = [], away = [], ...first }: NodePoolOptions): Pool {
  const ranges = [first, ...blocks].flatMap(rangesOf);
  return { name: NODE_POOL, sets: [away.reduce(without, ranges)], routed: true };
}

function without(ranges: readonly Range[], ip: Ip): readonly Range[] {
  const value = ipToNumber(ip);
  return ranges.flatMap((range) => {
    if (range.family !== ipFamily(ip) || value < range.first || value > range.last) return range;
    const parts = [
      { ...range, last: value - 1n },
      { ...range, first: value + 1n },
    ];
    return parts.filter(({ first, last }) => first <= last);
  });
}

function rangesOf({ subnet, gateway, ips, parts }: NodeBlock): readonly Range[] {
  const whole = usable(subnet);
  const inside = containsIp(subnet, gateway) ? ipToNumber(gateway) : undefined;
  const exclude = inside === undefined ? [] : [singlePrefix(gateway)];
  const range = (first: bigint, last: bigint): Range => ({
    family: subnet.family,
    subnet,
    first,
    last,
    gateway,
    exclude,
  });
  if (ips === undefined) return [range(whole.first, whole.last)];
  if (!areWithin(subnet, ips)) throw outsideSubnet(subnet, ips);
  const holes = [subnet.base, inside, prefixLast(subnet)]
    .filter((value) => value !== undefined)
    .filter((value) => value < whole.first || value > whole.last || value === inside)
    .map((value) => ({ first: value, last: value }));
  const groups =
    parts === undefined ? [[undefined, ips] as const] : Map.groupBy(ips, (ip) => parts.get(ip));
  return [...groups].flatMap(([part, some]) =>
    withoutHoles(summaryOf(some).spans, holes).map(({ first, last }) => ({
      ...range(first, last),
      part,
    })),
  );
}

interface ListSummary {
  /** Undefined if the list mixes families. */
  readonly family: Family | undefined;
  readonly spans: readonly Span[];
}

/** Lists never change, and every version of pool.json shares its thousands of addresses with the one before. */
const summaries = new WeakMap<readonly Ip[], ListSummary>();

function summaryOf(ips: readonly Ip[]): ListSummary {
  let summary = summaries.get(ips);
  if (summary === undefined) {
    const [family, other] = new Set(ips.map(ipFamily));
    const spans = runs(ips.map(ipToNumber)).map(([first, last]) => ({ first, last }));
    summary = { family: other === undefined ? family : undefined, spans };
    summaries.set(ips, summary);
  }
  return summary;
}

/** Whether all of these addresses lie in the subnet. */
export function areWithin(subnet: Prefix, ips: readonly Ip[]): boolean {
  const { family, spans } = summaryOf(ips);
  const [lowest, highest] = [spans[0]?.first, spans.at(-1)?.last];
  if (lowest === undefined || highest === undefined) return true;
  return family === subnet.family && lowest >= subnet.base && highest <= prefixLast(subnet);
}

/** The first free prefix of the range at or behind `from`; each round passes over one exclusion. */
function firstIn(
  range: Range,
  length: number,
  from: bigint,
  space: TakenPrefixes,
): Prefix | undefined {
  const { family } = range;
  for (;;) {
    const base = space.nextFree(family, from, length);
    if (base === undefined || base > range.last) return undefined;
    const found = { family, base, length };
    const last = prefixLast(found);
    if (last > range.last) return undefined;
    const exclusion = exclusionBefore(range, last);
    const excluded = exclusion === undefined ? -1n : prefixLast(exclusion);
    if (excluded < base) return found;
    from = excluded + 1n;
  }
}

const rangeSize = (range: Range): bigint =>
  range.last - range.first + 1n - countWithin(range.exclude.map(spanOf), range);

/** The subnet's addresses without network and broadcast address; IPv6 has no broadcast address. */
function usable(subnet: Prefix): { first: bigint; last: bigint } {
  const last = prefixLast(subnet);
  if (last - subnet.base < 2n) return { first: subnet.base, last };
  return { first: subnet.base + 1n, last: subnet.family === 4 ? last - 1n : last };
}

function outsideSubnet(subnet: Prefix, ips: readonly Ip[]): BrokerError {
  const ip = ips.find((one) => !containsIp(subnet, one));
  return new BrokerError(
    "invalid-config",
    `pool address ${ip} is not in the node's subnet ${formatPrefix(subnet)}`,
    {
      hint: "correct ips or subnet in pool.json, or recreate it with cocoon-net adopt",
    },
  );
}

/** Numbers in any order, repeated or not, as ascending runs of neighbours. */
export function runs(values: readonly bigint[]): [first: bigint, last: bigint][] {
  const merged: [bigint, bigint][] = [];
  for (const value of values.toSorted((one, other) => (one < other ? -1 : one > other ? 1 : 0))) {
    const run = merged.at(-1);
    if (run !== undefined && value <= run[1] + 1n) run[1] = value;
    else merged.push([value, value]);
  }
  return merged;
}
