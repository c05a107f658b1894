// The torture of pools and claims in short: servers and stores die, and nobody has an address that another one has.

import { testSeed } from "#test/kit/seed.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { expect, test } from "vitest";
import { newRun, tortureBooks } from "./books-run.ts";
import type { StoreName } from "./books-world.ts";

const OPERATIONS = 1_900;

test.each(oneOf<StoreName>(["embedded", "etcd", "redis"]))(
  `%s: what clients were told is what is there, over ${OPERATIONS} operations and some deaths`,
  async (store) => {
    const seed = testSeed();
    const run = newRun();
    await tortureBooks(store, seed, run, () => run.operations >= OPERATIONS && run.harms.size > 0);
    expect(run.full).toBeGreaterThan(0);
  },
);
