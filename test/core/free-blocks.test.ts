// The free lists against a deliberately dumb model: a set of numbers, searched one by one.

import { describe, expect, it } from "vitest";
import { fc } from "#test/kit/property.ts";
import { type Family, familyBits, ip, ipToNumber } from "#core/address/address.ts";
import { FreeBlocks } from "#core/space/free-blocks.ts";
import { type Prefix, parsePrefix, prefixLast } from "#core/address/prefix.ts";

/** A window of a family's space in which the model can afford to look at every address. */
interface Window {
  readonly family: Family;
  readonly base: bigint;
  /** Binary logarithm of the window's size. */
  readonly bits: number;
}

const windows: Record<string, Window> = {
  "IPv4 in the middle": { family: 4, base: ipToNumber(ip("10.77.4.0")), bits: 10 },
  "IPv4 at the beginning": { family: 4, base: 0n, bits: 7 },
  "IPv4 at the end": { family: 4, base: 2n ** 32n - 256n, bits: 8 },
  "IPv6 in the middle": { family: 6, base: ipToNumber(ip("2001:db8:7::")), bits: 10 },
  "IPv6 across 2^60": { family: 6, base: 2n ** 60n - 128n, bits: 7 },
  "IPv6 at the end": { family: 6, base: 2n ** 128n - 256n, bits: 8 },
};

type Step =
  | { readonly op: "take" | "release"; readonly block: Prefix }
  | { readonly op: "search"; readonly length: number; readonly from: bigint };

function steps(window: Window): fc.Arbitrary<Step[]> {
  const offset = fc.integer({ min: 0, max: 2 ** window.bits - 1 });
  const value = offset.map((at) => window.base + BigInt(at));
  const block = fc
    .tuple(offset, fc.integer({ min: 0, max: window.bits }))
    .map(([at, hostBits]) => ({
      family: window.family,
      base: window.base + ((BigInt(at) >> BigInt(hostBits)) << BigInt(hostBits)),
      length: familyBits(window.family) - hostBits,
    }));
  const small = block.filter((one) => one.length > familyBits(window.family) - 6);
  const single = value.map((base) => ({ ...window, base, length: familyBits(window.family) }));
  const length = fc.integer({
    min: familyBits(window.family) - window.bits,
    max: familyBits(window.family),
  });
  return fc.array(
    fc.oneof(
      fc.record({
        op: fc.constantFrom("take", "take", "release"),
        block: fc.oneof(single, small, block),
      }),
      fc.record({ op: fc.constant("search"), length, from: value }),
    ),
    { minLength: 1, maxLength: 60, size: "max" },
  ) as fc.Arbitrary<Step[]>;
}

const addressesOf = (first: bigint, last: bigint): bigint[] =>
  Array.from(
    { length: Math.max(0, Number(last - first) + 1) },
    (_, index) => first + BigInt(index),
  );
const members = (block: Prefix): bigint[] => addressesOf(block.base, prefixLast(block));

/** Does the step on the model and says what the real thing must answer. */
function onModel(taken: Set<bigint>, whole: Prefix, step: Step): unknown {
  switch (step.op) {
    case "take": {
      const wanted = members(step.block);
      if (wanted.some((value) => taken.has(value))) return false;
      for (const value of wanted) taken.add(value);
      return true;
    }
    case "release": {
      const given = members(step.block);
      if (!given.every((value) => taken.has(value))) return false;
      for (const value of given) taken.delete(value);
      return true;
    }
    case "search": {
      const found = freeBlocks(taken, whole, step.length).find((base) => base >= step.from);
      const behind = prefixLast(whole) + 1n;
      return found ?? (behind < 1n << BigInt(familyBits(whole.family)) ? behind : undefined);
    }
    default:
      return step satisfies never;
  }
}

/** The bases of all free prefixes of this length, in order. */
function freeBlocks(taken: Set<bigint>, within: Prefix, length: number): bigint[] {
  const size = 1n << BigInt(familyBits(within.family) - length);
  const count = Number((prefixLast(within) - within.base + 1n) / size);
  return Array.from({ length: count }, (_, index) => within.base + BigInt(index) * size).filter(
    (base) => addressesOf(base, base + size - 1n).every((value) => !taken.has(value)),
  );
}

function onBlocks(blocks: FreeBlocks, step: Step): unknown {
  if (step.op === "search") return blocks.nextFree(step.from, step.length);
  return blocks[step.op](step.block.base, step.block.length);
}

const isTaken = (blocks: FreeBlocks, value: bigint): boolean =>
  blocks.countTaken(value, value) === 1n;

describe.each(Object.entries(windows))("The free lists, %s", (_name, window) => {
  const whole: Prefix = {
    family: window.family,
    base: window.base,
    length: familyBits(window.family) - window.bits,
  };

  it("answers every step as the model does and holds the same addresses afterwards", () => {
    fc.assert(
      fc.property(steps(window), (program) => {
        const blocks = new FreeBlocks(window.family);
        const taken = new Set<bigint>();
        for (const step of program)
          expect(onBlocks(blocks, step)).toEqual(onModel(taken, whole, step));

        expect(members(whole).filter((value) => isTaken(blocks, value))).toEqual(
          [...taken].toSorted((one, other) => (one < other ? -1 : 1)),
        );
        const last = prefixLast(whole);
        const middle = window.base + BigInt((2 ** window.bits / 3) | 0);
        const count = (from: bigint, to: bigint) =>
          BigInt(addressesOf(from, to).filter((value) => taken.has(value)).length);
        expect(blocks.countTaken(window.base, last)).toBe(count(window.base, last));
        expect(blocks.countTaken(window.base, middle)).toBe(count(window.base, middle));
        expect(blocks.countTaken(middle, last)).toBe(count(middle, last));
        expect(blocks.countTaken(0n, (1n << BigInt(familyBits(window.family))) - 1n)).toBe(
          BigInt(taken.size),
        );
      }),
      { numRuns: 150 },
    );
  });
});

describe("a prefix of every length", () => {
  const lengths = ([4, 6] as const).flatMap((family) =>
    Array.from({ length: familyBits(family) + 1 }, (_, length) => ({ family, length })),
  );

  it.each(lengths)("IPv$family /$length", ({ family, length }) => {
    const bits = BigInt(familyBits(family));
    const size = 1n << (bits - BigInt(length));
    const end = 1n << bits;
    const pattern = end - 1n - (1n << (bits / 2n));
    const base = (pattern / size) * size;
    const last = base + size - 1n;
    const blocks = new FreeBlocks(family);

    expect(blocks.nextFree(base, length)).toBe(base);
    expect(blocks.take(base, length)).toBe(true);
    expect(blocks.take(base, length)).toBe(false);
    expect(blocks.countTaken(0n, end - 1n)).toBe(size);
    expect(isTaken(blocks, base) && isTaken(blocks, last)).toBe(true);
    if (base > 0n) expect(isTaken(blocks, base - 1n)).toBe(false);
    expect(blocks.nextFree(base, Number(bits))).toBe(last + 1n < end ? last + 1n : undefined);

    // One address out of the middle, then the prefix cannot be released as a whole.
    const hole = base + size / 2n;
    expect(blocks.release(hole, Number(bits))).toBe(true);
    expect(blocks.release(base, length)).toBe(false);
    expect(blocks.countTaken(0n, end - 1n)).toBe(size - 1n);
    expect(blocks.nextFree(base, Number(bits))).toBe(hole);
    expect(blocks.take(hole, Number(bits))).toBe(true);

    expect(blocks.release(base, length)).toBe(true);
    expect(blocks.release(base, length)).toBe(false);
    expect(blocks.countTaken(0n, end - 1n)).toBe(0n);
    expect(blocks.nextFree(0n, 0)).toBe(0n);
  });
});

it("counts exactly where numbers would round", () => {
  const prefix = parsePrefix("2001:db8::/32") ?? expect.fail("no prefix");
  const blocks = new FreeBlocks(6);
  blocks.take(prefix.base, 33);
  blocks.take(ipToNumber(ip("2001:db8:8000::1")), 128);
  expect(blocks.countTaken(prefix.base, prefixLast(prefix))).toBe(2n ** 95n + 1n);
});

it("refuses numbers that are no address", () => {
  expect(() => new FreeBlocks(4).take(2n ** 32n, 32)).toThrow(RangeError);
  expect(() => new FreeBlocks(6).release(-1n, 128)).toThrow(RangeError);
});
