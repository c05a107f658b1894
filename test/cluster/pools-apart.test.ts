// A cluster and the pools of `serve` in one store: no address is of both, whoever comes first.

import { expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import type { PoolSpec } from "#core/ipam/objects.ts";
import { restoreBlocks } from "#cluster/growth/further-blocks.ts";
import { createCluster, editCluster, readCluster } from "#cluster/cluster-settings.ts";
import { importNodes } from "#cluster/import-nodes.ts";
import { register } from "#cluster/registration.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { type TestCluster, testCluster } from "#test/kit/central-store.ts";

const prefix = (text: string) => {
  const parsed = parsePrefix(text);
  if (parsed === undefined) throw new Error(text);
  return parsed;
};

async function serveOn(cluster: TestCluster) {
  const trouble = (error: unknown): never => {
    throw error;
  };
  const books = await openBooks(await cluster.another(), { clock: systemClock, trouble });
  const make = (project: string, name: string, spec: PoolSpec) =>
    books.submit({
      verb: "create",
      actor: { project: undefined },
      identity: { kind: "pools", project, namespace: "", name },
      wanted: { managedFields: [], spec },
    });
  return { make, [Symbol.asyncDispose]: () => books[Symbol.asyncDispose]() };
}

async function registerWith(cluster: TestCluster, node: string, subnet: string) {
  const identity = { instance: `machine of ${node}`, epoch: 0 };
  const session = await cluster.store.session(30);
  const about = { node, identity, bootId: "boot", session, about: {}, subnet: prefix(subnet) };
  return register(cluster.store, cluster.keys, about);
}

const taken = (pool: string) => ({
  code: "address-unavailable",
  message: expect.stringContaining(`of pool ${pool}`),
});

test("a block that a node had before its store was emptied is not taken back from a pool", async () => {
  await using cluster = await testCluster();
  await using serving = await serveOn(cluster);
  expect(await serving.make("", "env", { cidr: "10.32.0.0/16" })).toMatchObject({ made: true });
  const member = { node: "one", ...(await registerWith(cluster, "one", "10.1.7.0/24")) };
  const restoring = restoreBlocks(cluster, member, [prefix("10.32.4.0/24")]);
  await expect(restoring).rejects.toMatchObject(taken("env"));
});

test("neither a range nor a node's subnet is laid over a pool that gives addresses", async () => {
  await using cluster = await testCluster();
  await using serving = await serveOn(cluster);
  expect(await serving.make("", "env", { cidr: "10.32.0.0/16" })).toMatchObject({ made: true });
  const vips: PoolSpec = { cidrs: ["10.33.0.0/28"], visibility: "shared", allowedProjects: ["b"] };
  expect(await serving.make("a", "vips", vips)).toMatchObject({ made: true });
  // Of one project alone: it has nothing to do with the nodes' addresses.
  expect(await serving.make("a", "own", { cidr: "10.40.0.0/16" })).toMatchObject({ made: true });

  const stored = await readCluster(cluster);
  const withRange = (text: string) => ({
    ...stored.config,
    parents: [...stored.config.parents, prefix(text)],
  });
  await expect(editCluster(cluster, stored, withRange("10.32.0.0/20"))).rejects.toMatchObject(
    taken("env"),
  );
  await expect(registerWith(cluster, "one", "10.32.7.0/24")).rejects.toMatchObject(taken("env"));
  await expect(registerWith(cluster, "two", "10.33.0.0/24")).rejects.toMatchObject(taken("vips"));
  const fleet = (subnet: string) => [
    { node: "four", subnet: prefix(subnet), source: "pool.json", epoch: 1, isNew: true },
  ];
  await expect(importNodes(cluster, stored.config, fleet("10.32.9.0/24"))).rejects.toMatchObject(
    taken("env"),
  );
  await importNodes(cluster, stored.config, fleet("10.40.9.0/24"));
  await registerWith(cluster, "three", "10.40.7.0/24");
  await editCluster(cluster, stored, withRange("10.34.0.0/16"));
  // The other way round.
  const over = await serving.make("", "late", { cidr: "10.34.128.0/17" });
  expect(over).toMatchObject({ refused: "occupied" });
});

test("of a pool and a node that come at once for the same addresses one gets them", async () => {
  await using cluster = await testCluster();
  await using serving = await serveOn(cluster);
  for (let round = 0; round < 20; round++) {
    const subnet = `10.50.${round}.0/24`;
    const [pool, node] = await Promise.allSettled([
      serving.make("", `pool-${round}`, { cidr: subnet }),
      registerWith(cluster, `node-${round}`, subnet),
    ]);
    const hasPool = pool.status === "fulfilled" && "made" in pool.value;
    expect([hasPool, node.status === "fulfilled"].filter(Boolean)).toHaveLength(1);
  }
});

test("a cluster is not made over pools", async () => {
  await using cluster = await testCluster("none");
  await using serving = await serveOn(cluster);
  await serving.make("", "env", { cidr: "10.32.0.0/16" });
  await using other = await testCluster();
  const { config } = await readCluster(other);
  const over = { ...config, parents: [prefix("10.0.0.0/8")] };
  await expect(createCluster(cluster, over)).rejects.toMatchObject(taken("env"));
  await createCluster(cluster, config);
});
