// Memory is given back once nobody calls any more, and not again until somebody did.

import { expect, test } from "vitest";
import { createMemoryKeeper, processorShare } from "#broker/process/gc.ts";

/** Answers for each look whether it collected. */
async function collections(looks: readonly number[]): Promise<boolean[]> {
  const controller = new AbortController();
  const collected: boolean[] = [];
  let collecting = false;
  const keeper = createMemoryKeeper({
    period: 1,
    collect() {
      collected[collected.length - 1] = true;
      collecting = true;
    },
    busy() {
      // A collection keeps the loop busy, until it is asked after.
      if (collecting) {
        collecting = false;
        return 1;
      }
      const busy = looks[collected.length];
      if (busy === undefined) {
        controller.abort();
        return 1;
      }
      collected.push(false);
      return busy;
    },
  });
  await keeper.run(controller.signal);
  return collected;
}

test.each<readonly [what: string, busy: readonly number[], collects: readonly boolean[]]>([
  ["never while it is busy", [0.5, 0.05, 0.5], [false, false, false]],
  ["once after the start", [0.001, 0.001, 0.001, 0.001], [false, true, false, false]],
  ["not when somebody called between", [0.001, 0.05, 0.001, 0.5], [false, false, false, false]],
  ["never under a steady light load", [0.02, 0.02, 0.02], [false, false, false]],
  [
    "once when a light load follows a burst, and again when that ends",
    [0.5, 0.02, 0.02, 0.02, 0.02, 0.02, 0.001, 0.001],
    [false, false, true, false, false, false, false, true],
  ],
  [
    "again after further calls",
    [0.001, 0.001, 0.5, 0.001, 0.001, 0.001, 0.001],
    [false, true, false, false, true, false, false],
  ],
])("it collects: %s", async (_, looks, collects) => {
  expect(await collections(looks)).toEqual(collects);
});

test("that others have the processor is no work of ours", () => {
  const busy = processorShare();
  // The loop stands still, as it does on a machine whose processors are all taken.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  expect(busy()).toBeLessThan(0.5);
  for (let spent = 0; spent === 0; spent = busy());
});
