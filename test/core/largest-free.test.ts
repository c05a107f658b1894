// The first free prefix of every size after every taking and giving back.

import { expect, test } from "vitest";
import { fc } from "#test/kit/property.ts";
import { ip, ipToNumber } from "#core/address/address.ts";
import { FreeBlocks } from "#core/space/free-blocks.ts";
import type { Prefix } from "#core/address/prefix.ts";

/** Few addresses of the window are used, so that many are taken and given back. */
const WINDOW_BITS = 15;
/** Binary logarithms of the parts of the window that are compared. */
const LEVELS = [5, 10, WINDOW_BITS];
const window: Prefix = {
  family: 4,
  base: ipToNumber(ip("10.64.0.0")),
  length: 32 - WINDOW_BITS,
};
const PLACES = [0, 1, 31, 32, 63, 64, 512, 1_023, 1_024, 2_048, 8_191, 16_384, 24_576, 32_767];

/** The first block of 2^`bits` addresses, aligned, without a taken one among the window's first 2^`within`. */
function firstFree(taken: ReadonlySet<number>, bits: number, within: number): number | undefined {
  const occupied = new Set([...taken].map((offset) => Math.floor(offset / 2 ** bits)));
  for (let block = 0; block < 2 ** (within - bits); block += 1)
    if (!occupied.has(block)) return block * 2 ** bits;
  return undefined;
}

function expectSame(blocks: FreeBlocks, taken: ReadonlySet<number>, within: number): void {
  const sizes = Array.from({ length: within + 1 }, (_, bits) => bits);
  const wanted = sizes.map((bits) => firstFree(taken, bits, within));
  const found = sizes.map((bits) => {
    const offset = Number((blocks.nextFree(window.base, 32 - bits) ?? 0n) - window.base);
    return offset < 2 ** within ? offset : undefined;
  });
  expect(found).toEqual(wanted);
}

test("the first free block of every size is found, whatever was taken and given back before", () => {
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...PLACES), { maxLength: 60, size: "max" }), (steps) => {
      const blocks = new FreeBlocks(4);
      const taken = new Set<number>();
      for (const place of steps) {
        const address = window.base + BigInt(place);
        if (taken.delete(place)) blocks.release(address, 32);
        else {
          taken.add(place);
          blocks.take(address, 32);
        }
        for (const within of LEVELS) expectSame(blocks, taken, within);
      }
    }),
  );
});

test("the same in a window that is full but for what is given back", () => {
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...PLACES), { maxLength: 30, size: "max" }), (steps) => {
      const blocks = new FreeBlocks(4);
      const free = new Set<number>();
      blocks.take(window.base, window.length);
      for (const place of steps) {
        const address = window.base + BigInt(place);
        if (free.delete(place)) blocks.take(address, 32);
        else {
          free.add(place);
          blocks.release(address, 32);
        }
        const smallest = [...free].toSorted((one, other) => one - other)[0];
        const pair = [...free]
          .toSorted((one, other) => one - other)
          .find((one) => one % 2 === 0 && free.has(one + 1));
        const next = [32, 31].map((length) => blocks.nextFree(window.base, length) ?? 0n);
        expect(next.map((base) => Number(base - window.base))).toEqual([
          smallest ?? 2 ** WINDOW_BITS,
          pair ?? 2 ** WINDOW_BITS,
        ]);
      }
    }),
  );
});
