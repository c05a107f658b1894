// Runs of neighbouring addresses of one family: joined, cut, and covered by blocks.

import { type Family, familyBits } from "./address.ts";
import { type Prefix, prefixAddress, prefixLast, prefixOf } from "./prefix.ts";

/** Inclusive at both ends. */
export interface Span {
  readonly first: bigint;
  readonly last: bigint;
}

export const spanOf = (block: Prefix): Span => ({ first: block.base, last: prefixLast(block) });

/** The same addresses as runs that are apart, in ascending order. */
export function joined(spans: readonly Span[]): readonly Span[] {
  const runs: Span[] = [];
  for (const span of spans.toSorted((one, other) => (one.first < other.first ? -1 : 1))) {
    const before = runs.at(-1);
    if (before === undefined || span.first > before.last + 1n) runs.push(span);
    else if (span.last > before.last)
      runs[runs.length - 1] = { first: before.first, last: span.last };
  }
  return runs;
}

/** The addresses of `spans` that lie in none of the `holes`; both are {@link joined}. */
export function without(spans: readonly Span[], holes: readonly Span[]): readonly Span[] {
  return spans.flatMap(({ first, last }) => {
    const rest: Span[] = [];
    let from = first;
    for (const hole of holes) {
      if (hole.last < from || hole.first > last) continue;
      if (hole.first > from) rest.push({ first: from, last: hole.first - 1n });
      from = hole.last + 1n;
    }
    if (from <= last) rest.push({ first: from, last });
    return rest;
  });
}

/** How many of the addresses from `first` to `last` lie in the spans, which are {@link joined}. */
export function countWithin(spans: readonly Span[], { first, last }: Span): bigint {
  let count = 0n;
  for (const span of spans) {
    const from = span.first > first ? span.first : first;
    const to = span.last < last ? span.last : last;
    if (from <= to) count += to - from + 1n;
  }
  return count;
}

/** The fewest blocks that hold exactly these addresses. */
export function* blocksOf(family: Family, { first, last }: Span): Generator<Prefix, void> {
  const bits = familyBits(family);
  for (let base = first; base <= last;) {
    let host = 0;
    while (
      host < bits &&
      (base >> BigInt(host)) % 2n === 0n &&
      base + (2n << BigInt(host)) - 1n <= last
    )
      host++;
    yield { family, base, length: bits - host };
    base += 1n << BigInt(host);
  }
}

/** The fewest blocks that hold exactly the addresses of these, in ascending order. */
export const coverOf = (blocks: readonly Prefix[]): readonly Prefix[] =>
  ([4, 6] as const).flatMap((family) =>
    joined(blocks.filter((block) => block.family === family).map(spanOf)).flatMap((span) => [
      ...blocksOf(family, span),
    ]),
  );

/** At most `most` blocks that hold all of these. Where that is not possible exactly, the smallest blocks grow. */
export function coverWithin(blocks: readonly Prefix[], most: number): readonly Prefix[] {
  const cover = coverOf(blocks);
  const longest = Math.max(...cover.map(({ length }) => length));
  if (cover.length <= most || longest === 0) return cover;
  const grown = cover.map((one) => prefixOf(prefixAddress(one), Math.min(one.length, longest - 1)));
  return coverWithin(grown, most);
}
