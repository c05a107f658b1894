// Sweeps repeat one scenario for each kill point, fault or store. `make test` runs a seeded sample, `make test-full` every case.

import { basename } from "node:path";
import { crc32 } from "node:zlib";
import { expect } from "vitest";
import { randomOf } from "./random.ts";
import { testSeed } from "./seed.ts";

/** Set by `make test-full`. */
const WHOLE_SWEEPS = process.env["TEST_SWEEPS"] === "whole";

let random: (() => number) | undefined;

/** Every `step`th case, from a seeded start. Neighbours are mostly alike, so this covers more than a free choice. */
export function everyNth<T>(step: number, cases: readonly T[]): T[] {
  if (WHOLE_SWEEPS) return [...cases];
  random ??= seeded();
  const start = Math.floor(random() * Math.min(step, cases.length));
  return cases.filter((_, index) => index % step === start);
}

/** One case, such as one store for a scenario that is not about the store. */
export const oneOf = <T>(cases: readonly T[]): T[] => everyNth(cases.length, cases);

/** All files have one seed. With the name of the file in it, they do not all choose the same store. */
function seeded(): () => number {
  const file = basename(expect.getState().testPath ?? "");
  return randomOf((testSeed() ^ crc32(file)) >>> 1);
}
