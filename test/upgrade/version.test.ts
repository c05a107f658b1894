// The version is set in package.json, and everything that names a release follows it.

import { globSync, readFileSync, statSync } from "node:fs";
import { expect, test } from "vitest";
import { packageVersion } from "#packaging/package.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { run } from "#test/kit/process.ts";

test("the command prints the version, and the commit in JSON", async () => {
  expect(await run([COCOON_NET, "--version"])).toBe(`${packageVersion()}\n`);
  expect(JSON.parse(await run([COCOON_NET, "version", "-o", "json"]))).toEqual({
    version: packageVersion(),
    commit: expect.stringMatching(/^[0-9a-f]{8,}(-dirty)?$/),
  });
});

test("manifests, manual and changelog name this version", () => {
  const named = globSync("{README.md,docs/*.md,docs/reference/*.md,deploy/**}")
    .filter((path) => statSync(path).isFile())
    .flatMap((path) =>
      [
        ...readFileSync(path, "utf8").matchAll(
          /(?:cocoon-net(?:-serve)?[_:]|newTag: )(\d+\.\d+\.\d+)/g,
        ),
      ].map(([, version]) => ({ path, version })),
    );
  expect(named.length).toBeGreaterThan(3);
  expect(named.filter(({ version }) => version !== packageVersion())).toEqual([]);
  expect(readFileSync("CHANGELOG.md", "utf8")).toContain(`\n## ${packageVersion()}\n`);
});
