// The free addresses of one family as a buddy allocator: a sorted list of free blocks for each prefix length.

import { type Family, familyBits } from "#core/address/address.ts";

/** The free blocks of one prefix length. */
interface FreeList {
  readonly length: number;
  /** Addresses in one block. */
  readonly size: bigint;
  /** Clears the host bits of an address. */
  readonly mask: bigint;
  /** In ascending order. */
  readonly bases: bigint[];
}

/**
 * Every listed block is as large as possible: two free halves are always merged. An operation does at most two binary searches
 * for each prefix length. A single address is a prefix of 32 or 128 bits. A prefix may be released in parts.
 */
export class FreeBlocks {
  readonly #bits: number;
  readonly #end: bigint;
  /** Smallest blocks first. No list is empty. */
  readonly #lists: FreeList[] = [];

  constructor(family: Family) {
    this.#bits = familyBits(family);
    this.#end = this.#size(0);
    this.#add(0n, 0);
  }

  /** Takes a whole prefix. Returns false and changes nothing if any of its addresses is taken. */
  take(base: bigint, length: number): boolean {
    this.#check(base);
    const around = this.#lists.find(
      (list) => list.length <= length && firstFrom(list, base) === (base & list.mask),
    );
    if (around === undefined) return false;
    this.#remove(base & around.mask, around.length);
    for (let half = around.length + 1; half <= length; half++) {
      const size = this.#size(half);
      this.#add((base & -size) ^ size, half);
    }
    return true;
  }

  /** Releases a whole prefix. Returns false and changes nothing if any of its addresses is free. */
  release(base: bigint, length: number): boolean {
    this.#check(base);
    let size = this.#size(length);
    let block = base & -size;
    const end = block + size;
    if (this.#lists.some((list) => (firstFrom(list, block) ?? end) < end)) return false;
    let merged = length;
    for (; this.#remove(block ^ size, merged); merged--) {
      size *= 2n;
      block &= -size;
    }
    this.#add(block, merged);
    return true;
  }

  /** The base of the first free prefix of this length at or after `from`. */
  nextFree(from: bigint, length: number): bigint | undefined {
    const size = this.#size(length);
    const start = (from + size - 1n) & -size;
    let next: bigint | undefined;
    for (const list of this.#lists) {
      const base = list.length <= length ? firstFrom(list, start) : undefined;
      if (base === undefined) continue;
      if (base <= start) return start;
      if (next === undefined || base < next) next = base;
    }
    return next;
  }

  /** The base of the first of the smallest free blocks that can hold a prefix of this length. */
  tightestFree(length: number): bigint | undefined {
    return this.#lists.find((list) => list.length <= length)?.bases[0];
  }

  /** The length of the largest free prefix. */
  largestFree(): number | undefined {
    return this.#lists.at(-1)?.length;
  }

  /** How many addresses from `first` to `last` (inclusive) are taken. */
  countTaken(first: bigint, last: bigint): bigint {
    if (first > last) return 0n;
    const end = last + 1n;
    let taken = end - first;
    for (const list of this.#lists)
      if ((firstFrom(list, first) ?? end) < end)
        taken -= freeBefore(list, end) - freeBefore(list, first);
    return taken;
  }

  #add(base: bigint, length: number): void {
    const at = this.#placeOf(length);
    const list = this.#lists[at];
    if (list?.length === length) list.bases.splice(indexFrom(list.bases, base), 0, base);
    else {
      const size = this.#size(length);
      this.#lists.splice(at, 0, { length, size, mask: -size, bases: [base] });
    }
  }

  /** Returns whether the block was listed. */
  #remove(base: bigint, length: number): boolean {
    const place = this.#placeOf(length);
    const list = this.#lists[place];
    if (list?.length !== length) return false;
    const at = indexFrom(list.bases, base);
    if (list.bases[at] !== base) return false;
    if (list.bases.length > 1) list.bases.splice(at, 1);
    else this.#lists.splice(place, 1);
    return true;
  }

  /** Where the list of this prefix length is, or belongs. */
  #placeOf(length: number): number {
    let place = 0;
    while ((this.#lists[place]?.length ?? -1) > length) place++;
    return place;
  }

  #size(length: number): bigint {
    return 1n << BigInt(this.#bits - length);
  }

  #check(address: bigint): void {
    if (address < 0n || address >= this.#end)
      throw new RangeError(`${address} is not an address of ${this.#bits} bits`);
  }
}

/** The base of the first block that contains the address or lies after it. */
const firstFrom = ({ bases, mask }: FreeList, address: bigint): bigint | undefined =>
  bases[indexFrom(bases, address & mask)];

/** How many addresses of the list's blocks lie before this address. */
function freeBefore({ bases, mask, size }: FreeList, address: bigint): bigint {
  const base = address & mask;
  const at = indexFrom(bases, base);
  return BigInt(at) * size + (bases[at] === base ? address - base : 0n);
}

/** The index of the first value that is not below `wanted`. */
function indexFrom(sorted: readonly bigint[], wanted: bigint): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? wanted) < wanted) low = middle + 1;
    else high = middle;
  }
  return low;
}
