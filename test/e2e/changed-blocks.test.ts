// What the commands say while an idle node's blocks change.

import { expect, test } from "vitest";
import { client } from "#test/kit/client-packet.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { startNode, waitForState } from "#test/kit/serving-node.ts";

const BLOCK = "10.94.207.0/24";
/** Well below the minute after which an idle node looks by itself. */
const SOON = { timeout: 30_000 };

test("nodes shows the new size after pool add and pool remove", async () => {
  await using cluster = await localCluster("etcd", [[]], { parent: "10.94.0.0/16" });
  const node = cluster.nodes[0]!;
  const nodes = () => node.cocoonNet("nodes");
  await expect.poll(nodes).toContain("0 of 253");
  for (let round = 0; round < 2; round++) {
    await node.cocoonNet("pool", "add", BLOCK);
    await expect.poll(nodes, SOON).toContain("0 of 506");
    await node.cocoonNet("pool", "remove", BLOCK);
    await expect.poll(nodes, SOON).toContain("0 of 253");
  }
});

test("why names a draining block, and keeping the block asks for no new route", async () => {
  await using cluster = await localCluster("etcd", [[]], { parent: "10.94.0.0/16" });
  const node = cluster.nodes[0]!;
  await using vms = openVms(node);
  await node.cocoonNet("pool", "add", BLOCK);
  await node.cocoonNet("reserve", "10.94.207.9", "--mac", client(1));
  await vms.boot(client(1));
  await node.cocoonNet("reserve", "--remove", "10.94.207.9");
  await node.cocoonNet("pool", "remove", BLOCK);

  const why = async (ip: string) => (await node.tryCocoonNet("why", ip)).stdout;
  expect.soft(await why("10.94.207.20")).toContain("its block is being removed");
  expect.soft(await why("10.94.207.1")).toContain("not allocated here: gateway");
  expect.soft(await node.cocoonNet("pool", "add", BLOCK)).not.toContain("route");
});

test("why says the same of a draining block while the broker is stopped", async () => {
  await using node = await startNode();
  const [used, declined, unused] = ["10.94.207.9", "10.94.207.10", "10.94.207.20"];
  await node.cocoonNet("pool", "add", BLOCK);
  for (const [index, ip] of [used, declined].entries()) {
    await node.cocoonNet("reserve", ip, "--mac", client(index + 1));
    await node.vms.boot(client(index + 1));
    await node.cocoonNet("reserve", "--remove", ip);
  }
  const serverId = "10.94.207.1";
  await node.vms.send({ type: "decline", mac: client(2), requested: declined, serverId });
  await waitForState(node, declined, "quarantined");
  await node.cocoonNet("pool", "remove", BLOCK);

  await node.broker.stop();
  const why = async (ip: string) => (await node.tryCocoonNet("why", ip)).stdout;
  expect.soft(await why(unused)).toContain("its block is being removed");
  expect.soft(await why(declined)).toContain("quarantined");
});

test("a dry run of pool add claims nothing, and refuses what the real run refuses", async () => {
  await using cluster = await localCluster("etcd", [[]], { parent: "10.94.0.0/23" });
  const node = cluster.nodes[0]!;
  const dryRun = (...block: string[]) => node.tryCocoonNet("pool", "add", ...block, "--dry-run");
  await expect.poll(() => dryRun()).toMatchObject({ code: 0 });
  expect((await node.cocoonNet("nodes")).match(/\/24/g)).toHaveLength(1);
  expect.soft((await dryRun("10.99.0.0/24")).stderr).toContain("is not an unreserved /24");
  await node.cocoonNet("pool", "add");
  expect((await dryRun()).stderr).toContain("no block of the cluster's ranges is free");
});
