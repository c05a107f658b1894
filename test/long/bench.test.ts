// Every row is measured to its end, and so is the comparison of two builds. No figure is judged.

import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { rowsNamed } from "#bench/rows.ts";
import { readSamples } from "#bench/samples.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const LIMIT_MS = 1_800_000;

test.each(rowsNamed([]).map((row) => [row.name, row] as const))("%s", async (name, row) => {
  await using folder = await temporaryFolder();
  const once = ["--rounds", "1", "--results", folder.path, name];
  await run([process.execPath, join(ROOT, "bench/run.ts"), ...once], { limit: LIMIT_MS });
  const found = readSamples(folder.path, name).map((one) => one.contestant);
  expect(found).toEqual(["cocoon-net", ...Object.keys(row.peers)]);
});

test("a build is compared with itself", async () => {
  const compare = [join(ROOT, "bench/compare.ts"), "--rounds", "1", "--built", ROOT, "restart"];
  expect(await run([process.execPath, ...compare], { limit: LIMIT_MS })).toContain("first ACK");
});
