// A short torture of VM life cycles.

import { expect, test } from "vitest";
import { run } from "#test/kit/process.ts";
import { testSeed } from "#test/kit/seed.ts";

test("a well-behaved VM gets an address while one is available, and never another's", async () => {
  const flags = ["--operations", "4000", "--seed", String(testSeed())];
  const counts = JSON.parse(
    await run([process.execPath, `${import.meta.dirname}/run.ts`, ...flags]),
  );
  for (const outcome of [
    "served",
    "reused",
    "acrossBoot",
    "unserved",
    "reserved",
    "static",
    "floating",
    "twoNics",
  ])
    expect(counts[outcome], outcome).toBeGreaterThan(20);
  expect(counts.overdue).toBeGreaterThan(0);
});
