// daemon --register: a node without a pool waits for its cluster and takes a subnet of it; any other node is left alone.

import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { registerNode } from "#cli/cluster/register-node.ts";
import { processContext } from "#cli/context.ts";
import { loadConfig } from "#config/load.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

async function machine(flags: Readonly<Record<string, unknown>> = {}) {
  const folder = await temporaryFolder();
  const store = `embedded:${join(folder.path, "store")}`;
  const stateDir = join(folder.path, "state");
  const cniConfDir = join(folder.path, "conflists");
  const config = await loadConfig({
    flags: { store, stateDir, cniConfDir, nodeName: "one", ...flags },
  });
  const end = new AbortController();
  const told: string[] = [];
  const plain = processContext();
  const terminal = { ...plain.terminal, err: (text: string) => void told.push(text) };
  const context = { ...plain, terminal, interrupted: () => end.signal };
  return {
    config,
    told,
    end,
    register: (pause: () => Promise<void>) => registerNode(context, config, pause),
    async makeCluster() {
      const central = await context.store(config);
      await using made = central.store;
      const change = { key: central.keys.config, value: JSON.stringify(CONFIG) };
      await made.transaction({ id: randomUUID(), conditions: [], changes: [change] });
    },
    pool: () => readPoolFile(config.poolFile),
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
}
const never = () => expect.unreachable("it was to be done at once");

test("a node takes a subnet as soon as there is a cluster, and says once what it waits for (NODE-42)", async () => {
  await using node = await machine();
  let pauses = 0;
  await node.register(async () => {
    if (++pauses === 2) await node.makeCluster();
  });
  expect(pauses).toBe(2);
  const pool = await node.pool();
  expect(pool).toMatchObject({ platform: "local", nodeName: "one" });
  expect(pool?.subnet).toMatch(/^10\.1\.\d+\.0\/24$/);
  expect(node.told.filter((text) => text.includes("there is no cluster"))).toHaveLength(1);

  const before = await readFile(node.config.poolFile, "utf8");
  await node.register(never);
  expect(await readFile(node.config.poolFile, "utf8")).toBe(before);
});

test("a node that is to end while it waits has no pool", async () => {
  await using node = await machine();
  await node.register(async () => node.end.abort());
  expect(await node.pool()).toBeUndefined();
});

test.each([
  [{ platform: "gke" }, "does not work on platform gke"],
  [{ store: undefined }, "no central store is named"],
])("settings that make no sense end it: %o", async (flags, why) => {
  await using node = await machine(flags);
  await expect(node.register(never)).rejects.toThrow(why);
});
