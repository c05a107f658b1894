// docs/reference/dependencies.md names what package.json does: each package and its version.

import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { describe, expect, test } from "vitest";

const ROOT = resolve(import.meta.dirname, "../..");
const page = readFileSync(resolve(ROOT, "docs/reference/dependencies.md"), "utf8");
const manifest = JSON.parse(readFileSync(resolve(ROOT, "package.json"), "utf8")) as {
  devDependencies: Record<string, string>;
};
const pinned = Object.entries(manifest.devDependencies);

describe("docs/reference/dependencies.md", () => {
  test.each(pinned)("tells of %s %s", (name, version) => {
    expect(version).toMatch(/^\d+\.\d+\.\d+$/);
    const row = page
      .split("\n")
      .find((line) => line.startsWith("|") && line.includes(`\`${name}\``));
    expect(row).toContain(version);
  });
});
