// Sweeps repeat one scenario for each kill point, fault or store. `make test` runs a seeded sample, `make test-full` every case.

import { basename } from "node:path";
import { crc32 } from "node:zlib";
import { expect } from "vitest";
import { randomOf } from "./random.ts";
import { testSeed } from "./seed.ts";

let seed: number | undefined;
const streams = new Map<string, () => number>();

export const isWholeSweep = (): boolean => process.env["TEST_SWEEPS"] === "whole";

/** Every `step`th case, from a seeded start. Neighbours are mostly alike, so this covers more than a free choice. */
export function everyNth<T>(step: number, cases: readonly T[]): T[] {
  if (isWholeSweep()) return [...cases];
  const start = Math.floor(random() * Math.min(step, cases.length));
  return cases.filter((_, index) => index % step === start);
}

/** One case, such as one store for a scenario that is not about the store. */
export const oneOf = <T>(cases: readonly T[]): T[] => everyNth(cases.length, cases);

/** Each file and each test has its own numbers. So they choose differently, and a test that runs alone repeats its choice. */
function random(): number {
  const { testPath = "", currentTestName = "" } = expect.getState();
  const key = basename(testPath) + currentTestName;
  seed ??= testSeed();
  const stream = streams.get(key) ?? randomOf((seed ^ crc32(key)) >>> 1);
  streams.set(key, stream);
  return stream();
}
