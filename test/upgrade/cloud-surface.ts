// The clouds' part of the public surface: their variables, and the JSON of commands run against the fakes.

import { globSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { openGkeWorld } from "#test/cloud-e2e/gke-world.ts";
import { AT_ONCE } from "#test/cloud-e2e/volcengine-scenario.ts";
import { openVolcengineWorld } from "#test/cloud-e2e/volcengine-world.ts";
import { jsonEntries } from "./observed-surface.ts";

/** These variables have no schema, so their names are taken from the string literals of provision/. */
const VARIABLE = /"((?:VOLC[A-Z]*|GOOGLE|GCE|CLOUDSDK|COCOON_NET)_[A-Z_]+)"/g;

export async function cloudSurface(): Promise<readonly string[]> {
  const entries = globSync(resolve(import.meta.dirname, "../../provision/**/*.ts")).flatMap(
    (path) =>
      Array.from(readFileSync(path, "utf8").matchAll(VARIABLE), ([, name]) => `variable ${name}`),
  );
  for (const open of [openGkeWorld, () => openVolcengineWorld({ settings: AT_ONCE })]) {
    await using world = await open();
    const record = async (...words: readonly string[]) => {
      const output = await world.node.cocoonNet(...words, "--dry-run", "-o", "json");
      entries.push(...jsonEntries(JSON.parse(output), `json ${words[0]} (${world.platform}) `));
    };
    await record(...world.init);
    await world.node.cocoonNet(...world.init);
    await record("teardown");
  }
  return entries;
}
