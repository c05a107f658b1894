// A guard setting stays in force after it has left the config file, and config show says so.

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startNode } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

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
  for (const verb of ["show", "check"])
    expect((await node.tryCocoonNet("config", verb)).stderr).toContain("guards.json is damaged");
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
  for (const damage of ["{", "x".repeat(5_000)]) {
    await writeFile(path, damage);
    expect(await finding("guard settings")).toMatchObject({
      state: "problem",
      detail: expect.stringContaining("guards.json is damaged"),
      remedy: expect.stringContaining("delete the file, then start the broker"),
    });
  }
  await node.broker.stop();
  await rm(path);
  await node.broker.start();
  expect(await finding("guard settings")).toBeUndefined();
});
