// The command starts from its code caches, and works without them.

import { cp, readFile, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { API_VERSION } from "#api/contract.ts";
import { DIST } from "#test/kit/broker-process.ts";
import { attempt } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

/** Reports what V8 made of each script's cache. */
const REPORTER = `const vm = require("node:vm");
vm.Script = class extends vm.Script {
  constructor(...given) { super(...given); console.error("rejected: " + this.cachedDataRejected); }
};`;

/** A copy of the command whose real launcher starts Node with the reporter. */
async function copyOfCommand(folder: string, reporter = REPORTER) {
  await cp(DIST, folder, {
    recursive: true,
    filter: (name) => !/\.(map|deb|gz|tar)$|\/(parts|share|bench)$/.test(name),
  });
  await writeFile(join(folder, "reporter.cjs"), reporter);
  await cp(join(folder, "cocoon-net"), join(folder, "bin/node"));
  await writeFile(
    join(folder, "bin/node"),
    `#!/bin/sh\nexec ${process.execPath} --require ${folder}/reporter.cjs "$@"\n`,
  );
  await symlink(join(DIST, "../node_modules"), join(folder, "node_modules"));
  const names = await readdir(join(folder, "modules"));
  return {
    caches: names
      .filter((name) => name.endsWith(".cache"))
      .map((name) => join(folder, "modules", name)),
    run: (...words: string[]) => attempt([join(folder, "cocoon-net"), ...words]),
  };
}

test("V8 accepts both caches with the launcher's flags, and a missing or foreign cache only costs time", async () => {
  await using folder = await temporaryFolder();
  const { caches, run } = await copyOfCommand(folder.path);
  const printed = (rejected: unknown) => ({
    code: 0,
    stdout: `${API_VERSION}\n`,
    stderr: `rejected: ${String(rejected)}\n`,
  });
  expect(await run("version")).toMatchObject(printed(false));
  expect(await run("daemon", "--help")).toMatchObject({ code: 0, stderr: "rejected: false\n" });
  // Each script lacks a part of the other, so both must find the command behind `--` too.
  const missing = join(folder.path, "missing.yaml");
  const env = { COCOON_NET_CONFIG: missing };
  expect(
    (await attempt([join(folder.path, "cocoon-net"), "--", "daemon"], { env })).stderr,
  ).toContain(missing);

  // Bytes 4 to 7 identify the version of V8.
  for (const cache of caches) await writeFile(cache, (await readFile(cache)).fill(1, 4, 8));
  expect(await run("version")).toMatchObject(printed(true));
  for (const cache of caches) await rm(cache);
  expect(await run("version")).toMatchObject(printed(undefined));
});

test("the daemon loads its features on demand, also after an upgrade has deleted their file", async () => {
  await using folder = await temporaryFolder();
  const upgrade = `const fs = require("node:fs");
vm.Script = class extends vm.Script {
  constructor(...given) {
    for (const file of fs.globSync(__dirname + "/modules/features-*.js")) fs.rmSync(file);
    super(...given);
  }
};`;
  const { run } = await copyOfCommand(folder.path, REPORTER + upgrade);
  const { stderr } = await run("daemon", "--register", "--state-dir", join(folder.path, "state"));
  expect(stderr).toMatch(/^(rejected: false\n){2}cocoon-net: .*store/);
});
