// The set-up commands of the two cloud pages, as printed. Only the subnet is replaced by one of the test's VPC.

import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { readPool } from "./answers.ts";
import { openGkeWorld } from "./gke-world.ts";
import { AT_ONCE } from "./volcengine-scenario.ts";
import { openVolcengineWorld } from "./volcengine-world.ts";

test.each([
  ["gke", () => openGkeWorld()],
  ["volcengine", () => openVolcengineWorld({ settings: AT_ONCE })],
])("docs/%s.md gives the node a pool", async (platform, open) => {
  await using world = await open();
  const subnet = world.init[world.init.indexOf("--subnet") + 1] ?? "";
  const page = await readFile(new URL(`../../docs/${platform}.md`, import.meta.url), "utf8");
  for (const [, words = ""] of page.matchAll(/^cocoon-net (init .*)$/gm))
    await world.node.cocoonNet(...words.replace("172.20.100.0/24", subnet).split(" "));
  expect(await readPool(world.node)).toMatchObject({ provisioning: { state: "complete" } });
});
