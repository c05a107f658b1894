// A guard setting stays in force after it has left the config file, and config show says so.

import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startBroker } from "#test/kit/broker-process.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

test("config show lists the guards that were turned off, with and without a broker", async () => {
  await using folder = await temporaryFolder();
  const config = join(folder.path, "config.yaml");
  await writeFile(config, "guest-mac-check: false\nallow-metadata: true\n");
  await using node = await startNode({ env: { COCOON_NET_CONFIG: config } });
  const shown = async () =>
    (await node.cocoonNet("config", "show"))
      .match(/^(guest-|allow-metadata).*/gm)
      ?.map((line) => line.trim().replaceAll(/ +/g, " "))
      .toSorted();

  await writeFile(config, "{}\n");
  expect(await shown()).toEqual(["allow-metadata true file", "guest-mac-check false file"]);
  const remembered = ["allow-metadata true guards.json", "guest-mac-check false guards.json"];
  await node.broker.stop();
  expect(await shown()).toEqual(remembered);
  await node.broker.start();
  expect(await shown()).toEqual(remembered);

  await writeFile(join(node.paths.state, "guards.json"), "{");
  for (const [verb, code] of Object.entries({ show: 0, check: 2 }))
    expect(await node.tryCocoonNet("config", verb)).toMatchObject({
      code,
      stderr: expect.stringContaining("guards.json is damaged"),
    });
});

test("doctor reads guards.json, and reports if the next start would fail on it", async () => {
  await using folder = await temporaryFolder();
  const config = join(folder.path, "config.yaml");
  await writeFile(config, "guest-mac-check: false\n");
  await using node = await startNode({ env: { COCOON_NET_CONFIG: config } });
  const finding = async (name: string) => {
    const { stdout } = await node.tryCocoonNet("doctor", "-o", "json");
    return JSON.parse(stdout).find(({ check }: { check: string }) => check === name);
  };

  await writeFile(config, "{}\n");
  expect(await finding("guest mac check")).toMatchObject({ detail: "is off" });

  const path = join(node.paths.state, "guards.json");
  const damages = {
    "it must be JSON": () => writeFile(path, "{"),
    "more than 4096 bytes": () => writeFile(path, "x".repeat(5_000)),
    // Reading this file fails with EIO.
    EIO: () => symlink("/proc/self/mem", path),
  };
  for (const [why, damage] of Object.entries(damages)) {
    await rm(path);
    await damage();
    expect(await finding("guard settings")).toMatchObject({
      state: "problem",
      detail: expect.stringContaining(why),
      remedy: expect.stringContaining(`delete ${path}`),
    });
  }
});

test("the remedy for a damaged guards.json names every setting, and the metadata server stays blocked", async () => {
  await using folder = await temporaryFolder();
  const config = join(folder.path, "config.yaml");
  const chosen = "guest-isolation: strict\nmetadata-address: [198.51.100.254]\n";
  await writeFile(config, chosen);
  await using node = await startNode({ env: { COCOON_NET_CONFIG: config } });
  const path = join(node.paths.state, "guards.json");
  const before = await readFile(path, "utf8");
  await waitFor(() => existsSync(join(node.paths.state, "hosts")), { what: "the hosts file" });
  await node.broker.stop();
  await writeFile(path, "{");

  const { stderr } = await node.tryCocoonNet("daemon");
  for (const key of ["guest-isolation", "guest-mac-check", "allow-metadata", "metadata-address"])
    expect(stderr).toContain(key);
  expect(stderr).toContain(`delete ${path}`);
  await rm(path);
  await node.broker.start();
  expect(await readFile(path, "utf8")).toBe(before);
  expect((await node.namespace.exec(["nft", "list", "ruleset"])).toString()).toContain(
    "198.51.100.254",
  );
});

test("if guards.json cannot be written, the flags of the remedy keep every setting", async () => {
  await using node = await startNode();
  await node.broker.stop();
  // A mount point cannot be replaced.
  const path = join(node.paths.state, "guards.json");
  execFileSync("mount", ["--bind", path, path]);
  const chosen = {
    COCOON_NET_ALLOW_METADATA: "true",
    COCOON_NET_METADATA_ADDRESS: "198.51.100.254",
  };
  Object.assign(node.env, chosen);
  await node.broker.start().finally(() => execFileSync("umount", [path]));
  const { problems = [] } = await node.status();
  const { next } = problems.find(({ what }) => what.includes("could not be written"))!;
  await node.broker.stop();

  for (const name of Object.keys(chosen)) delete node.env[name];
  await using _again = await startBroker({ ...node, flags: next.match(/--\S+/g)! });
  expect(JSON.parse(await readFile(path, "utf8"))).toMatchObject({
    allowMetadata: true,
    metadataAddress: ["198.51.100.254"],
  });
});
