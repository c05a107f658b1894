// adopt with a central store: the cluster gives the subnet, or checks the one that is named.

import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Keys } from "#cluster/keys.ts";
import { readBlocks } from "#cluster/registration.ts";
import { openEmbeddedStore } from "#cluster/stores/embedded/embedded-store.ts";
import type { Store } from "#cluster/store.ts";
import { systemClock } from "#service/system-clock.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type CommandResult, runCommand } from "./run-command.ts";

const keys = new Keys("/cocoon-net");

/** Machines of one cluster; between two commands nobody has its store open. */
async function fleet(parentCIDRs: readonly string[]) {
  const folder = await temporaryFolder();
  const path = join(folder.path, "store");
  const withStore = async <Result>(work: (store: Store) => Promise<Result>): Promise<Result> => {
    await using store = await openEmbeddedStore(
      { path },
      { clock: systemClock, trouble: () => undefined },
    );
    return await work(store);
  };
  const value = JSON.stringify({ ...CONFIG, parentCIDRs });
  const changes = [{ key: keys.config, value }];
  await withStore((store) => store.transaction({ id: "config", conditions: [], changes }));
  const stateOf = (node: string): string => join(folder.path, node);
  return {
    stateOf,
    adopt: (node: string, ...more: readonly string[]): Promise<CommandResult> =>
      runCommand(
        ["adopt", "--platform", "local", "--store", `embedded:${path}`].concat(
          ["--node-name", node, "--state-dir", stateOf(node)],
          more,
        ),
      ),
    subnetOf: async (node: string) =>
      (await readPoolFile(join(stateOf(node), "pool.json")))?.subnet,
    blocks: () => withStore((store) => readBlocks(store, keys)),
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
}

test("each node is given a block of its own, which --dry-run foretells and does not take", async () => {
  await using nodes = await fleet(["10.1.0.0/23"]);
  const foretold = await nodes.adopt("one", "--dry-run", "-o", "json");
  expect(foretold.code, foretold.err).toBe(0);
  expect(await nodes.blocks()).toEqual([]);
  await expect(readdir(nodes.stateOf("one"))).rejects.toThrow("ENOENT");
  for (const node of ["one", "two"]) expect(await nodes.adopt(node)).toMatchObject({ code: 0 });
  const subnet = await nodes.subnetOf("one");
  expect(JSON.parse(foretold.out).pool.subnet).toBe(subnet);
  expect(new Set([subnet, await nodes.subnetOf("two")])).toEqual(
    new Set(["10.1.0.0/24", "10.1.1.0/24"]),
  );
  const refused = await nodes.adopt("three");
  expect(refused.code).not.toBe(0);
  expect(refused.err).toContain("no block of the cluster's ranges is free");
  expect(await nodes.subnetOf("three")).toBeUndefined();
});

test("flags that make no sense take nothing; a subnet that is another's is refused by that one's name", async () => {
  await using nodes = await fleet(["10.1.0.0/16"]);
  const wrong = await nodes.adopt("one", "--pool-size", "1000");
  expect(wrong.err).toContain("--pool-size 1000 is more than");
  expect(await nodes.blocks()).toEqual([]);
  expect(await nodes.adopt("one", "--subnet", "10.7.0.0/24")).toMatchObject({ code: 0 });
  const overlapping = await nodes.adopt("two", "--subnet", "10.7.0.0/20");
  expect(overlapping.err).toContain("10.7.0.0/20 overlaps 10.7.0.0/24 of node one");
  expect(await nodes.subnetOf("two")).toBeUndefined();
});

test("a node whose pool.json is lost gets its block again", async () => {
  await using nodes = await fleet(["10.1.0.0/16"]);
  await nodes.adopt("one");
  const before = await nodes.subnetOf("one");
  const removed = await runCommand(["teardown", "--state-dir", nodes.stateOf("one"), "--yes"]);
  expect(removed.code, removed.err).toBe(0);
  await nodes.adopt("one");
  expect(await nodes.subnetOf("one")).toBe(before);
});
