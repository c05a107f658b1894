// The commands of the cluster guides, as printed. Those for etcdctl and redis-cli run in test/stores.

import { rm, writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { DIST, startBroker } from "#test/kit/broker-process.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { idleNode, poolFile } from "#test/kit/serving-node.ts";
import { inShell, printed } from "#test/stores/printed-commands.ts";

test("a cluster is created and inspected, and a dead node is replaced and removed", async () => {
  await using idle = await idleNode({
    pool: { ...poolFile("172.20.171.0/24"), nodeName: "node-1" },
  });
  const { node } = idle;
  const { namespace, env, folder } = node;
  await using store = await centralServers["etcd"]!({ namespace, ip: "127.0.0.1" });
  Object.assign(env, { COCOON_NET_STORE: store.url, COCOON_NET_NODE_NAME: "node-1" });
  const follow = (...blocks: readonly string[]) =>
    namespace.exec(inShell(`cd ${folder}; PATH=${DIST}:$PATH`, ...blocks), { env });
  const nodes = async () => JSON.parse(await node.cocoonNet("nodes", "-o", "json"));
  for (const number of [1, 2])
    await writeFile(
      `${folder}/n${number}.json`,
      JSON.stringify({ ...poolFile(`172.20.5${number}.0/24`), nodeName: `n${number}` }),
    );

  await follow(...printed("cluster.md", "Create the cluster"));
  await using old = await startBroker(node);
  await expect.poll(nodes).toHaveLength(3);
  expect(await follow(...printed("cluster.md", "Inspect the cluster"))).toContain(
    "172.20.171.0/24 of node-1",
  );
  expect(await follow(...printed("reclaim.md", "Turn reclaim on"))).toContain(
    "giveUp=600 fence=900",
  );
  await follow(...printed("reclaim.md", "Pause it for maintenance"));
  await old.stop();

  await rm(node.paths.state, { recursive: true });
  await namespace.exec(["ip", "link", "del", node.bridge]);
  await follow(...printed("node-failure.md", "Replace a dead node"));
  await using replacement = await startBroker(node);
  const removal = (heading: string) =>
    printed("remove-node.md", heading).map((block) => block.replaceAll("node-2", "node-1"));
  await follow(...removal("Drain the node"));
  expect((await nodes()).at(-1)).toMatchObject({
    epoch: 2,
    status: "Draining",
    subnets: ["172.20.171.0/24"],
  });
  await replacement.stop();
  await follow(...removal("Forget the node"));
  expect(await nodes()).toMatchObject([{ node: "n1" }, { node: "n2" }]);
});
