// pool add asks before a huge block, and pool remove drains a block and then gives it up.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { centralServers, endRecovery } from "#test/kit/central-server.ts";
import { client } from "#test/kit/client-packet.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { openPods } from "#test/operate/staged-node.ts";
import { oneOf } from "#test/kit/sweep.ts";

type Node = Awaited<ReturnType<typeof startNode>>;
const blocksOf = async (node: Node) =>
  JSON.parse(await readFile(join(node.paths.state, "pool.json"), "utf8")).blocks ?? [];
const routesOf = (node: Node) => node.namespace.exec(["ip", "route"]);

test("a block larger than a /16 needs consent, and pool remove undoes it", async () => {
  await using node = await startNode({ adopt: ["--pool-size", "1"] });
  expect(await node.tryCocoonNet("pool", "add", "100.64.0.0/15")).toMatchObject({
    stderr: expect.stringMatching(/131,072 addresses.*--yes/s),
  });
  expect(await blocksOf(node)).toEqual([]);
  await node.cocoonNet("pool", "add", "100.66.0.0/16");
  await node.cocoonNet("pool", "add", "100.64.0.0/15", "--yes");
  expect(await routesOf(node)).toContain("100.64.0.0/15");
  expect(await node.cocoonNet("pool", "remove", "100.64.0.0/15")).toContain("Removed");
  await expect.poll(() => routesOf(node)).not.toContain("100.64.0.0/15");
  expect(await node.tryCocoonNet("pool", "remove", "100.64.0.0/15")).toMatchObject({ code: 4 });
});

test("a draining block keeps its leases over a restart, allocates nothing, and goes after the last lease", async () => {
  await using node = await startNode({ adopt: ["--pool-size", "1"] });
  await node.vms.boot(client(1));
  await node.cocoonNet("pool", "add", "172.20.8.0/24");
  await using pods = await openPods(node);
  const [first, second] = [await pods.add("a"), await pods.add("b")];
  expect(await node.cocoonNet("pool", "remove", "172.20.8.0/24")).toContain(`${first}, ${second}`);
  await expect(pods.add("refused")).rejects.toThrow();
  await node.cocoonNet("pool", "add", "172.20.8.0/24");
  const third = await pods.add("c");
  await node.cocoonNet("pool", "remove", "172.20.8.0/24");
  await node.broker.kill();
  await node.broker.start();
  await pods.remove("a", first);
  await expect(pods.add("refused-too")).rejects.toThrow();
  expect(await routesOf(node)).toContain(second);
  expect(await node.cocoonNet("status")).toContain("172.20.8.0/24 is draining");
  await pods.remove("b", second);
  await pods.remove("c", third);
  await expect.poll(() => blocksOf(node)).toEqual([]);
  await expect.poll(() => routesOf(node)).not.toContain("172.20.8.");
  expect(await node.cocoonNet("status")).not.toContain("draining");
});

test.each(oneOf(Object.entries(centralServers)))(
  "%s: a removed block is free in the store, and a draining one is not",
  async (_, open) => {
    await using node = await startNode({
      adopt: ["--pool-size", "1"],
      async prepare(idle, undo) {
        const store = undo.use(await open({ namespace: idle.namespace, ip: "127.0.0.1" }));
        idle.env["COCOON_NET_STORE"] = store.url;
        await idle.cocoonNet("cluster", "init", "--parent", "10.94.0.0/16");
        await endRecovery(idle.namespace, store);
      },
    });
    const taken = async () =>
      JSON.parse(await node.cocoonNet("cluster", "show", "-o", "json")).ranges[0].taken;
    await expect.poll(async () => (await node.status()).cluster?.member).toBe(true);
    await node.vms.boot(client(1));
    await node.cocoonNet("pool", "add", "10.94.207.0/24");
    await node.vms.boot(client(2));
    await node.cocoonNet("pool", "add", "10.94.208.0/24");
    const before = await taken();
    expect(await node.cocoonNet("pool", "remove", "10.94.208.0/24")).toContain("Removed");
    expect(await node.cocoonNet("pool", "remove", "10.94.207.0/24")).toContain("is draining");
    expect(await taken()).toBe(before - 1);
  },
);
