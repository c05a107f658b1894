// Ranges as host-local has them: part of a subnet, several to a set; an interface gets one address of each set of a pool.

import {
  type Family,
  type Ip,
  familyBits,
  ipFamily,
  ipFromNumber,
  ipToNumber,
  parseIp,
} from "./address.ts";
import {
  type Prefix,
  containsIp,
  containsPrefix,
  formatPrefix,
  hasHostBits,
  outermost,
  parsePrefix,
  prefixAddress,
  prefixLast,
  singlePrefix,
} from "./prefix.ts";

/**
 * Inclusive at both ends; `first` and `last` leave out network and broadcast addresses where the subnet has them, except
 * for a network address that the conf names as its start, which host-local gives away too.
 */
export interface Range {
  readonly family: Family;
  readonly subnet: Prefix;
  readonly first: bigint;
  readonly last: bigint;
  /** The default gateway that results carry; where it lies in the subnet it is excluded too. */
  readonly gateway?: Ip;
  /** Prefixes of the subnet of which nothing is given away; in ascending order, none within another. */
  readonly exclude: readonly Prefix[];
  /** A node uses up its ranges of one subnet part by part. */
  readonly part?: number | undefined;
}

/** Ranges of one family, none overlapping; in the order of the conf. */
export type RangeSet = readonly Range[];

/**
 * A view on the node's one space: ranges with their exclusions, and under its name a cursor in the ledger. It is the node's own
 * pool, or the ranges of one network's conf.
 */
export interface Pool {
  /** `node`, or `ranges of <network>`. */
  readonly name: string;
  readonly sets: readonly RangeSet[];
  /** Whether leases get a host route: only pools bound to our bridge. */
  readonly routed: boolean;
}

/** A range as a conf writes it: addresses and blocks in text form. */
export interface RangeInput {
  readonly subnet: string;
  /** Default: the address after the network address. */
  readonly rangeStart?: string;
  /** Default: the last address, for IPv4 the one before the broadcast address. */
  readonly rangeEnd?: string;
  /** Default: the address after the network address. May lie outside the range. */
  readonly gateway?: string;
  /** Single addresses and blocks in CIDR notation. */
  readonly exclude?: readonly string[];
}

/** Reads a range; a string says what is wrong with it, in host-local's words. */
export function parseRange(input: RangeInput): Range | string {
  const subnet = parseSubnet(input.subnet);
  if (typeof subnet === "string") return subnet;
  const { family } = subnet;
  const broadcast = family === 4 ? prefixLast(subnet) : undefined;

  const first =
    input.rangeStart === undefined
      ? subnet.base + 1n
      : parseEnd("RangeStart", input.rangeStart, subnet);
  if (typeof first === "string") return first;
  let last =
    input.rangeEnd === undefined
      ? prefixLast(subnet)
      : parseEnd("RangeEnd", input.rangeEnd, subnet);
  if (typeof last === "string") return last;
  if (last === broadcast) last -= 1n;
  if (last < first)
    return `RangeStart ${ipFromNumber(family, first)} not in network ${formatPrefix(subnet)}: it lies behind the last address ${ipFromNumber(family, last)}`;

  const gateway =
    input.gateway === undefined ? ipFromNumber(family, subnet.base + 1n) : parseIp(input.gateway);
  if (gateway === undefined)
    return `invalid gateway: ${JSON.stringify(input.gateway)} is not an IP address`;
  if (ipFamily(gateway) !== family)
    return `gateway ${gateway} is not an IPv${family} address like network ${formatPrefix(subnet)}`;

  const exclude = parseExclude(input.exclude ?? [], subnet);
  if (typeof exclude === "string") return exclude;
  const excluded = containsIp(subnet, gateway) ? [...exclude, singlePrefix(gateway)] : exclude;
  return { family, subnet, first, last, gateway, exclude: outermost(excluded) };
}

/** Ranges as one set; a string says why they cannot be one, in host-local's words. */
export function parseRangeSet(ranges: readonly Range[]): RangeSet | string {
  const [head] = ranges;
  if (head === undefined) return "empty range set";
  if (ranges.some((range) => range.family !== head.family)) return "mixed address families";
  for (const [index, one] of ranges.entries()) {
    const other = ranges.slice(index + 1).find((candidate) => rangesOverlap(one, candidate));
    if (other !== undefined) return `subnets ${formatRange(one)} and ${formatRange(other)} overlap`;
  }
  return ranges;
}

/** What is wrong with these sets side by side: two that share addresses. Undefined when nothing is. */
export function checkRangeSets(sets: readonly RangeSet[]): string | undefined {
  for (const [index, one] of sets.entries()) {
    for (let at = index + 1; at < sets.length; at++) {
      const shared = one.some((range) => sets[at]?.some((other) => rangesOverlap(range, other)));
      if (shared) return `range set ${index} overlaps with ${at}`;
    }
  }
  return undefined;
}

/** Whether the ranges share an address. */
export function rangesOverlap(one: Range, other: Range): boolean {
  return one.family === other.family && one.first <= other.last && other.first <= one.last;
}

/** The range of the set from whose first to last the address lies, excluded or not. */
export const rangeFor = (set: RangeSet, ip: Ip): Range | undefined =>
  set[placeIn(set, ipFamily(ip), ipToNumber(ip))];

/** The place in the set of the range that {@link rangeFor} answers with, for an address as a number; -1 when there is none. */
export function placeIn(set: RangeSet, family: Family, value: bigint): number {
  if (set[0]?.family !== family) return -1;
  const places = set.length > FEW ? ascending(set) : undefined;
  if (places === undefined)
    return set.findIndex(({ first, last }) => first <= value && value <= last);
  const before = lastStart(places.length, (index) => set[places[index] ?? 0]?.first ?? 0n, value);
  const place = places[before] ?? -1;
  const range = set[place];
  return range !== undefined && value <= range.last ? place : -1;
}

/** So many ranges are looked through one by one. */
const FEW = 8;

/** The places of a set's ranges by ascending address: scattered pools have tens of thousands, in the order of a conf. */
function ascending(set: RangeSet): Uint32Array {
  let places = placesOf.get(set);
  if (places === undefined) {
    const order = [...set.entries()].toSorted(([, one], [, other]) =>
      one.first < other.first ? -1 : 1,
    );
    places = Uint32Array.from(order, ([place]) => place);
    placesOf.set(set, places);
  }
  return places;
}

/** Sets never change. */
const placesOf = new WeakMap<RangeSet, Uint32Array>();

/** The last exclusion that begins at or before the address; the others before it end before it begins. */
export const exclusionBefore = ({ exclude }: Range, value: bigint): Prefix | undefined =>
  exclude[lastStart(exclude.length, (index) => exclude[index]?.base ?? 0n, value)];

/** Binary search among ascending starts: the index of the last that is not behind the value; -1 when all are. */
function lastStart(count: number, startOf: (index: number) => bigint, value: bigint): number {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (startOf(middle) <= value) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** `first-last` */
export const formatRange = (range: Range): string =>
  `${ipFromNumber(range.family, range.first)}-${ipFromNumber(range.family, range.last)}`;

/** How many ranges of a set a message lists: scattered pools have hundreds. */
const MAX_DESCRIBED_RANGES = 16;

/** The set for messages: its ranges, with a comma between them. */
export function describeSet(set: RangeSet): string {
  const listed = set.slice(0, MAX_DESCRIBED_RANGES).map(formatRange).join(",");
  const more = set.length - MAX_DESCRIBED_RANGES;
  return more > 0 ? `${listed} and ${more} more` : listed;
}

/** Blocks of two addresses or fewer are refused: network and broadcast address would be all of it. */
function parseSubnet(text: string): Prefix | string {
  const subnet = parsePrefix(text);
  if (subnet === undefined) return `invalid CIDR address: ${text}`;
  if (subnet.length > familyBits(subnet.family) - 2)
    return `Network ${text} too small to allocate from`;
  if (hasHostBits(text)) {
    return `Network has host bits set. For a subnet mask of length ${subnet.length} the network address is ${prefixAddress(subnet)}`;
  }
  return subnet;
}

function parseEnd(name: "RangeStart" | "RangeEnd", text: string, subnet: Prefix): bigint | string {
  const ip = parseIp(text);
  if (ip === undefined) return `invalid ${name}: ${JSON.stringify(text)} is not an IP address`;
  return containsIp(subnet, ip)
    ? ipToNumber(ip)
    : `${name} ${text} not in network ${formatPrefix(subnet)}`;
}

function parseExclude(texts: readonly string[], subnet: Prefix): readonly Prefix[] | string {
  const blocks: Prefix[] = [];
  for (const text of texts) {
    const single = parseIp(text);
    const block = single === undefined ? parsePrefix(text) : singlePrefix(single);
    if (block === undefined)
      return `invalid exclude: ${JSON.stringify(text)} is neither an IP address nor a block in CIDR notation`;
    if (hasHostBits(text))
      return `exclude ${text} has host bits set: the block of this length is ${formatPrefix(block)}`;
    if (!containsPrefix(subnet, block))
      return `exclude ${text} not in network ${formatPrefix(subnet)}`;
    blocks.push(block);
  }
  return blocks;
}
