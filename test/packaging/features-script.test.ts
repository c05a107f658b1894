// The daemon compiles its features at their first use, which can be long after its start.

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { cacheFile, openFeatures } from "#packaging/command-script.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("the features load after their file is deleted, and with a cache that cannot be read", async () => {
  await using folder = await temporaryFolder();
  const bundle = join(folder.path, "features.js");
  writeFileSync(bundle, "6 * 7");
  mkdirSync(cacheFile(bundle));
  const features = openFeatures(bundle);
  rmSync(bundle);
  expect(features().runInThisContext()).toBe(42);
});
