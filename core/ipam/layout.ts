// Where a pool lies, and what of it is ever given out.

import { type Family, parseIp } from "#core/address/address.ts";
import {
  type Prefix,
  hasHostBits,
  parsePrefix,
  prefixLast,
  singlePrefix,
} from "#core/address/prefix.ts";
import { type Span, joined, without } from "#core/address/span.ts";
import type { FamilyName, PoolSpec } from "./objects.ts";

export interface Layout {
  readonly family: Family;
  /** As they were named: the whole of each, with what is never given out. */
  readonly blocks: readonly Prefix[];
  /** The addresses of each of them that can be given out, reserved or not. */
  readonly ranges: readonly Span[];
  /** What is given out: runs that are apart, in ascending order. */
  readonly open: readonly Span[];
  /** Whether it gives single addresses alone. */
  readonly isOfAddresses: boolean;
}

export const familyOf = (name: FamilyName | undefined): Family => (name === "IPv6" ? 6 : 4);
export const nameOfFamily = (family: Family): FamilyName => (family === 4 ? "IPv4" : "IPv6");

/** A block in CIDR notation or an address; undefined for anything else. */
export function parseBlock(text: string): Prefix | undefined {
  const single = parseIp(text);
  if (single !== undefined) return singlePrefix(single);
  return hasHostBits(text) ? undefined : parsePrefix(text);
}

/** Of a pool whose texts make sense; `block` is what a root or a child has. */
export function readLayout(spec: PoolSpec, block?: string): Layout {
  const texts = block === undefined ? [...(spec.cidrs ?? []), ...(spec.addresses ?? [])] : [block];
  const blocks = texts.flatMap((text) => parseBlock(text) ?? []);
  const isOfAddresses = block === undefined;
  const ranges = blocks.map((one) =>
    isOfAddresses ? usable(one) : { first: one.base, last: prefixLast(one) },
  );
  const family = blocks[0]?.family ?? 4;
  const open = without(joined(ranges), reservedIn(spec, family, ranges));
  return { family, blocks, ranges, open, isOfAddresses };
}

function reservedIn(spec: PoolSpec, family: Family, ranges: readonly Span[]): readonly Span[] {
  const { leading = 0, trailing = 0, cidrs = [] } = spec.reservations ?? {};
  const reserved = cidrs
    .flatMap((text) => parseBlock(text) ?? [])
    .filter((block) => block.family === family)
    .map((block) => ({ first: block.base, last: prefixLast(block) }));
  const edges = ranges.flatMap(({ first, last }): readonly Span[] =>
    // An address that was named by itself has no edge.
    first === last
      ? []
      : [
          { first, last: smaller(last, first + BigInt(leading) - 1n) },
          { first: larger(first, last - BigInt(trailing) + 1n), last },
        ].filter((edge) => edge.first <= edge.last),
  );
  return joined([...reserved, ...edges]);
}

const smaller = (one: bigint, other: bigint): bigint => (one < other ? one : other);
const larger = (one: bigint, other: bigint): bigint => (one > other ? one : other);

/** Without network and broadcast address, which IPv6 has not, and a block of two addresses neither (RFC 3021). */
function usable(block: Prefix): Span {
  const span = { first: block.base, last: prefixLast(block) };
  return block.family === 6 || block.length > 30
    ? span
    : { first: span.first + 1n, last: span.last - 1n };
}
