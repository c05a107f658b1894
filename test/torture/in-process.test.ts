// The torture run in short.

import { expect, it } from "vitest";
import { testSeed } from "#test/kit/seed.ts";
import { tortureInProcess } from "./short-run.ts";

/** Enough to find all but three of the planted bugs (`node test/torture/mutate.ts`). */
const OPERATIONS = 12_000;
/** Of all operations, in percent: as many meet a full pool, and as many a killed broker, at least. */
const SHARE = 5;

it(`keeps every promise over ${OPERATIONS} operations (NODE-1, NODE-2, NODE-3)`, async () => {
  const { operations, full, killed } = await tortureInProcess(OPERATIONS, testSeed());
  expect((100 * full) / operations).toBeGreaterThanOrEqual(SHARE);
  expect((100 * killed) / operations).toBeGreaterThanOrEqual(SHARE);
});
