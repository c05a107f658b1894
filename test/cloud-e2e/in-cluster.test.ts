// init with a central store, on either cloud: the node's subnet is the cluster's choice, and stays it whatever ends a run.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readBlocks } from "#cluster/registration.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { poolPath, readPool } from "./answers.ts";
import { openGkeWorld } from "./gke-world.ts";
import { killAt } from "./kill.ts";
import { AT_ONCE } from "./volcengine-scenario.ts";
import { openVolcengineWorld } from "./volcengine-world.ts";
import type { World } from "./world.ts";

const openVolcengine = () => openVolcengineWorld({ settings: AT_ONCE, poolSize: 3 });

/** Two blocks, of which another node has the second: whoever asks as a stranger once the first is taken gets none. */
async function makeCluster({ node, subnet }: World) {
  const address = `embedded:${join(node.folder, "store")}`;
  const range = subnet.replace("/24", "/23");
  await using cluster = await smallCluster(address);
  await cluster.put(cluster.central.keys.config, { ...CONFIG, parentCIDRs: [range] });
  await cluster.join("other", subnet.replace(".100.0/24", ".101.0/24"));
  return {
    address,
    /** Nobody else has the store open meanwhile. */
    blocksOf: async (name: string): Promise<readonly string[]> => {
      await using again = await smallCluster(address);
      const blocks = await readBlocks(again.central.store, again.central.keys);
      return blocks.flatMap((block) => (block.node === name ? [formatPrefix(block.prefix)] : []));
    },
  };
}

test.each(
  oneOf([
    [
      "gke",
      openGkeWorld,
      { read: "instances.get", create: "subnetworks.patch" },
      "instances.updateNetworkInterface",
    ],
    [
      "volcengine",
      openVolcengine,
      { read: "DescribeInstances", create: "CreateSubnet" },
      "AttachNetworkInterface",
    ],
  ] as const),
)(
  "on %s a node gets the free block, keeps it once something is made, and gives it back else",
  async (platform, open, { read, create }, action) => {
    await using world = await open();
    const { node, fake, subnet } = world;
    const { address, blocksOf } = await makeCluster(world);
    const size = ["--pool-size", `${world.poolSize}`];
    const init = ["init", "--platform", platform, "--store", address, ...size];

    const foretold = await node.cocoonNet(...init, "--dry-run");
    expect(foretold).toContain(subnet);
    expect(await blocksOf("node-1")).toEqual([]);
    const taken = await node.tryCocoonNet(...init, "--subnet", subnet.replace("/24", "/23"));
    expect(taken.stderr).toMatch(/overlaps 10\.\d+\.101\.0\/24 of node other/);
    expect(await blocksOf("node-1")).toEqual([]);

    for (const call of [read, create]) {
      await fake.fail({ call, nth: 1, kind: "denied" });
      const refused = await node.tryCocoonNet(...init);
      expect(refused.code, refused.stderr).toBe(6);
      expect(refused.stderr).toContain("the subnet was returned to the cluster");
      expect(existsSync(poolPath(node))).toBe(false);
      expect(await blocksOf("node-1")).toEqual([]);
    }

    await killAt({ ...world, init }, { command: "init", action: read, nth: 1, when: "before" });
    expect(existsSync(poolPath(node))).toBe(false);
    expect(await blocksOf("node-1")).toEqual([subnet]);
    const elsewhere = subnet.replace(".100.0/24", ".110.0/24");
    await fake.fail({ call: read, nth: 1, kind: "denied" });
    await node.tryCocoonNet(...init, "--subnet", elsewhere);
    expect(await blocksOf("node-1")).toEqual([elsewhere]);
    await fake.fail({ call: read, nth: 1, kind: "denied" });
    await node.tryCocoonNet(...init, "--subnet", subnet);
    expect(await blocksOf("node-1")).toEqual([subnet]);

    await killAt({ ...world, init }, { command: "init", action, nth: 1, when: "after" });
    await node.cocoonNet(...init);
    expect(await readPool(node)).toMatchObject({ subnet, provisioning: { state: "complete" } });
    expect(await blocksOf("node-1")).toEqual([subnet]);
    expect(await fake.unexpected()).toEqual([]);
    world.check();
  },
);
