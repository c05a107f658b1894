// What of one pool is still to be had: in its allocator everything is taken that it does not give out, so that no search looks elsewhere.

import { familyBits } from "#core/address/address.ts";
import { type Prefix, prefixLast, prefixSize } from "#core/address/prefix.ts";
import { type Span, blocksOf, countWithin } from "#core/address/span.ts";
import { FreeBlocks } from "#core/space/free-blocks.ts";
import type { Layout } from "./layout.ts";
import type { Strategy } from "./objects.ts";

export class PoolSpace {
  readonly layout: Layout;
  readonly #unused: FreeBlocks;
  /** Whether two holders share an address: then nothing can be released by itself. */
  #isTangled = false;

  /** With what is held of the pool already, wherever it lies. */
  constructor(layout: Layout, held: Iterable<Prefix>) {
    this.layout = layout;
    this.#unused = new FreeBlocks(layout.family);
    this.#unused.take(0n, 0);
    for (const span of layout.open)
      for (const { base, length } of blocksOf(layout.family, span))
        this.#unused.release(base, length);
    for (const block of held) for (const part of this.#partsOf(block)) this.#fill(part);
  }

  /** False when the space cannot be kept up to date, and must be made anew. */
  take(block: Prefix): boolean {
    return (
      !this.#isTangled &&
      this.#partsOf(block).every(({ base, length }) => this.#unused.take(base, length))
    );
  }

  /** As {@link take} for what is held no longer. */
  release(block: Prefix): boolean {
    return (
      !this.#isTangled &&
      this.#partsOf(block).every(({ base, length }) => this.#unused.release(base, length))
    );
  }

  /** Whether the pool gives out all of the block, to whomever. */
  gives(block: Prefix): boolean {
    return this.#openOf(block) === prefixSize(block);
  }

  /** Whether the pool gives out all of the block, and nobody has any of it. */
  isFree(block: Prefix): boolean {
    return this.#taken({ first: block.base, last: prefixLast(block) }) === 0n;
  }

  /** The block that the strategy gives next; undefined when there is no room for one of this length. */
  choose(length: number, strategy: Strategy): Prefix | undefined {
    const base = this.#chooseBase(length, strategy);
    return base === undefined ? undefined : { family: this.layout.family, base, length };
  }

  /** Addresses that are free and given out. */
  get available(): bigint {
    const all = 1n << BigInt(familyBits(this.layout.family));
    return all - this.#taken({ first: 0n, last: all - 1n });
  }

  /** The length of the largest block that is free. */
  get largestFree(): number | undefined {
    return this.#unused.largestFree();
  }

  #chooseBase(length: number, strategy: Strategy): bigint | undefined {
    switch (strategy) {
      case "FirstFit":
        return this.#unused.nextFree(0n, length);
      case "BestFit":
        return this.#unused.tightestFree(length);
      case "LeastUtilized":
        return this.#inEmptiestRange(length);
    }
  }

  #inEmptiestRange(length: number): bigint | undefined {
    const ranges = this.layout.ranges
      .map((range) => {
        const size = range.last - range.first + 1n;
        return {
          range,
          free: size - this.#taken(range),
          open: countWithin(this.layout.open, range),
        };
      })
      .filter(({ free }) => free > 0n)
      .toSorted((one, other) => Number(other.free * one.open - one.free * other.open));
    for (const { range } of ranges) {
      const base = this.#unused.nextFree(range.first, length);
      if (base !== undefined && base <= range.last) return base;
    }
    return undefined;
  }

  #taken({ first, last }: Span): bigint {
    return this.#unused.countTaken(first, last);
  }

  #openOf(block: Prefix): bigint {
    if (block.family !== this.layout.family) return 0n;
    return countWithin(this.layout.open, { first: block.base, last: prefixLast(block) });
  }

  /** What the pool gives out of the block: of one that was given before a reservation came it may be a part. */
  #partsOf(block: Prefix): readonly Prefix[] {
    const open = this.#openOf(block);
    if (open === 0n) return [];
    if (open === prefixSize(block)) return [block];
    const length = block.length + 1;
    const half = { ...block, length };
    const other = { ...half, base: block.base + prefixSize(half) };
    return [...this.#partsOf(half), ...this.#partsOf(other)];
  }

  /** Takes whatever of the block is free. */
  #fill(block: Prefix): void {
    if (this.#unused.take(block.base, block.length)) return;
    this.#isTangled = true;
    if (this.#taken({ first: block.base, last: prefixLast(block) }) === prefixSize(block)) return;
    const length = block.length + 1;
    const half = { ...block, length };
    this.#fill(half);
    this.#fill({ ...half, base: block.base + prefixSize(half) });
  }
}
