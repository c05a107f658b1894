// The packages do not depend on when, where or under which umask they are made.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { makePackages } from "#packaging/package.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const KINDS = ["archive", "folderArchive", "deb", "image", "daemonImage", "sums"] as const;

test("the packages are the same bytes when made again, under another umask", async () => {
  await using first = await temporaryFolder();
  await using second = await temporaryFolder();
  const made = makePackages(first.path);
  const umask = process.umask(0o077);
  try {
    const again = makePackages(second.path);
    for (const kind of KINDS)
      expect(readFileSync(again[kind]).equals(readFileSync(made[kind])), kind).toBe(true);
  } finally {
    process.umask(umask);
  }
});
