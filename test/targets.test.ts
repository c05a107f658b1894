// No test file drops out of the make targets through its name, its place or a rename.

import { existsSync, globSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { QUICK_FILES, filesByProject } from "#test/setup/projects.ts";

const ROOT = resolve(import.meta.dirname, "..");

test("every file in test/setup/feature-paths.ts exists", () => {
  expect(QUICK_FILES.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
});

test("every file that is named like a test is in one project", () => {
  const exclude = ["node_modules", "dist"];
  const named = globSync("**/*.{test,spec}.*", { cwd: ROOT, exclude });
  expect([...filesByProject().values()].flat().toSorted()).toEqual(named.toSorted());
});
