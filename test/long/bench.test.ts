// Every row is measured to its end, and so is the comparison of two builds. No figure is judged.

import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { rowsNamed } from "#bench/rows.ts";
import { ALONE_ROWS, LIMIT_MS, measureOnce } from "#test/bench/measure-once.ts";
import { run } from "#test/kit/process.ts";

const ROOT = resolve(import.meta.dirname, "../..");
/** bench-alone.test.ts has the others. */
const rows = rowsNamed([]).filter((row) => !ALONE_ROWS.includes(row));

test.for(rows)("$name", (row) => measureOnce(row));

test("a build is compared with itself", async () => {
  const compare = [join(ROOT, "bench/compare.ts"), "--rounds", "1", "--built", ROOT, "restart"];
  expect(await run([process.execPath, ...compare], { limit: LIMIT_MS })).toContain("first ACK");
});
