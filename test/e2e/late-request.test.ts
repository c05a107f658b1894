// A VM requests its offer after the broker has forgotten it. The pool has wrapped, so the address is not free but cools.

import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";

const [DELETED, RUNNING, LATE] = [mac(1), mac(2), mac(3)];

test.concurrent.each<[string, (node: ServingNode) => Promise<unknown>]>([
  ["the offer has lapsed", async () => {}],
  ["the broker has restarted", ({ broker }) => broker.stop().then(() => broker.start())],
])("a VM gets a deleted VM's address although %s", async (_name, forget) => {
  await using node = await startNode({ adopt: ["--pool-size", "2"] });
  const { vms } = node;
  const ip = await vms.boot(DELETED);
  await vms.boot(RUNNING);
  vms.unplug(DELETED);
  await expect.poll(() => node.lease(ip)).toMatchObject({ vmState: "gone" });
  const { ip: requested, serverId = "" } = await vms.ask({ type: "discover", mac: LATE });
  expect(requested).toBe(ip);

  await forget(node);
  await expect.poll(async () => (await node.status()).pool.offered, { timeout: 60_000 }).toBe(0);

  const answer = await vms.ask({ type: "request", mac: LATE, requested, serverId });
  expect(answer).toMatchObject({ type: "ack", ip });
  expect(await node.lease(ip)).toMatchObject({ state: "leased", mac: LATE });
  expect(await node.routeOf(ip)).toContain(`dev ${node.bridge}`);
});
