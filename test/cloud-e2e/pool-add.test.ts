// Enlarging a serving node's pool where a cloud or a store must agree first.

import { join } from "node:path";
import { expect, test } from "vitest";
import { readPoolFile } from "#state/pool-file.ts";
import { createApiClient } from "#api/client.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import type { Node } from "#test/kit/node.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { idleNode } from "#test/kit/serving-node.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { poolPath } from "./answers.ts";
import { GKE_NODE, openGkeWorld } from "./gke-world.ts";
import { plugGuest, reach } from "./serving.ts";
import { AT_ONCE } from "./volcengine-scenario.ts";
import { openVolcengineWorld } from "./volcengine-world.ts";

const RANGE = "10.205.96.0/19";
const statusOf = (node: Node) => createApiClient(node.paths.socket).status();
const untilMember = (node: Node) =>
  expect.poll(async () => (await statusOf(node)).cluster?.member).toBe(true);

async function clusterFor(node: Node) {
  const flags = ["--store", `embedded:${join(node.folder, "store")}`];
  await node.cocoonNet("cluster", "init", "--parent", RANGE, "--prefix-length", "24", ...flags);
  return flags;
}

test.each(oneOf([true, false]))(
  "GKE, store %s: the VPC reaches a VM of the new block, which stays while unused and goes at teardown",
  async (hasStore) => {
    await using world = await openGkeWorld({ poolSize: 1 });
    const { node, fake } = world;
    await fake.change({
      kind: "add-secondary-range",
      subnetwork: "nodes",
      rangeName: "cocoon-pods",
      ipCidrRange: RANGE,
    });
    const flags = hasStore ? await clusterFor(node) : [];
    await node.cocoonNet(...world.init, ...flags);
    await using broker = await startBroker({ ...node, flags });
    if (hasStore) await untilMember(node);
    await callPlugin(node, node.namespace.path, { verb: "ADD", id: "first" });
    expect((await node.tryCocoonNet("pool", "add", "10.99.0.0/24")).code).toBe(5);
    expect((await readPoolFile(poolPath(node)))?.blocks).toEqual([]);
    expect(await node.cocoonNet("pool", "add", "10.205.101.0/24")).toContain(
      hasStore ? "(store, cloud, " : "(cloud, ",
    );
    expect((await readPoolFile(poolPath(node)))?.blocks).toMatchObject([{ kept: true }]);
    await broker.stop();
    await broker.start();
    await using guest = await plugGuest(world, 1);
    expect(guest.address).toMatch(/^10\.205\.101\./);
    expect((await reach(world, guest)).inside).toMatchObject({ from: guest.address });
    await broker.stop();
    await node.tryWith({ COCOON_NET_STORE: flags[1] ?? "" }, "teardown", "--yes");
    expect(await world.leftovers()).toEqual([]);
  },
);

test("without a cloud the cluster chooses the block and records it", async () => {
  await using idle = await idleNode({ subnet: "10.205.100.0/24" });
  const { node } = idle;
  const flags = await clusterFor(node);
  await node.cocoonNet(
    "adopt",
    "--platform",
    "local",
    "--node-name",
    "other",
    "--subnet",
    "10.205.101.0/24",
    "--cni-conf-dir",
    join(node.folder, "other-net.d"),
    "--state-dir",
    join(node.folder, "other"),
    ...flags,
  );
  await using broker = await startBroker({ ...node, flags });
  await untilMember(node);
  expect((await node.tryCocoonNet("pool", "add", "10.205.101.0/24")).stderr).toContain(
    "of node other",
  );
  const { subnet, size } = JSON.parse(await node.cocoonNet("pool", "add", "-o", "json"));
  expect(size).toBe(506);
  // The other node's broker never ran.
  expect((await statusOf(node)).problems).toMatchObject([
    { code: "peer-routes", why: "other has recorded no address of its own" },
  ]);
  await broker.stop();
  expect(await node.cocoonNet("node", "show", "node", ...flags)).toContain(subnet);
});

test("an adopted GKE node serves a range that the operator attached", async () => {
  await using world = await openGkeWorld();
  const { node, fake } = world;
  const [rangeName, block] = ["cocoon-pods", "10.205.101.0/24"];
  await fake.change({
    kind: "add-secondary-range",
    subnetwork: "nodes",
    rangeName,
    ipCidrRange: RANGE,
  });
  for (const ipCidrRange of [world.subnet, block]) {
    const alias = { ipCidrRange, subnetworkRangeName: rangeName };
    await fake.change({ kind: "add-foreign-alias", instance: GKE_NODE, alias });
  }
  await node.cocoonNet("adopt", "--platform", "gke", "--subnet", world.subnet, "--pool-size", "1");
  await using broker = await startBroker(node);
  await callPlugin(node, node.namespace.path, { verb: "ADD", id: "first" });
  expect((await node.tryCocoonNet("pool", "add", block)).stderr).toContain("--attached");
  await node.cocoonNet("pool", "add", block, "--attached");
  await using guest = await plugGuest(world, 1);
  expect(guest.address).toMatch(/^10\.205\.101\./);
  expect((await reach(world, guest)).inside).toMatchObject({ from: guest.address });
  await node.cocoonNet("adopt", "--pool-size", "253");
  await expect.poll(async () => (await statusOf(node)).pool.size).toBe(506);
  await broker.stop();
  expect(await node.cocoonNet("teardown", "--dry-run")).not.toMatch(/(remove|delete).*alias/);
});

test("Volcengine refuses a block, and the command that it names enlarges the serving pool", async () => {
  await using world = await openVolcengineWorld({ settings: AT_ONCE, poolSize: 2 });
  const { node } = world;
  await node.cocoonNet(...world.init);
  await using broker = await startBroker(node);
  const { code, stderr } = await node.tryCocoonNet("pool", "add");
  expect(code).toBe(5);
  const [, next = ""] = /^next: cocoon-net (init .*) && systemctl restart/m.exec(stderr) ?? [];
  // 8: the instance type takes fewer than the platform's maximum.
  expect([0, 8]).toContain((await node.tryCocoonNet(...next.split(" "))).code);
  await broker.stop();
  await broker.start();
  const ips = (await readPoolFile(poolPath(node)))?.ips ?? [];
  expect(ips.length).toBeGreaterThan(2);
  await expect.poll(async () => (await statusOf(node)).pool.size).toBe(ips.length);
  expect((await statusOf(node)).problems).toEqual([]);
});
