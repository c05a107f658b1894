// An address returns to its block while an operator is removing that block.

import { expect, test } from "vitest";
import { client } from "#test/kit/client-packet.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { localCluster } from "#test/kit/local-cluster.ts";

const BLOCK = "10.94.207.0/24";
const [USED, UNUSED] = ["10.94.207.9", "10.94.207.20"];

test("pool remove and status name the moved address for which the block waits", async () => {
  await using cluster = await localCluster("etcd", [[], []], { parent: "10.94.0.0/16" });
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  await using vms = openVms(one);
  await one.cocoonNet("pool", "add", BLOCK);
  await one.cocoonNet("reserve", USED, "--mac", client(1));
  await vms.boot(client(1));
  vms.unplug(client(1));
  await two.cocoonNet("move", USED, "--to", "node-2");

  const wait = `moved to other nodes are back: ${USED}`;
  expect(await one.cocoonNet("pool", "remove", BLOCK)).toContain(wait);
  await expect.poll(() => one.cocoonNet("status")).toContain(wait);
  const { pool } = JSON.parse(await one.cocoonNet("status", "-o", "json"));
  expect(pool).toMatchObject({ size: 253, free: 253, quarantined: 0 });
});

test("the move of an unused address ends, and the address is allocated only if the block is kept", async () => {
  await using cluster = await localCluster("etcd", [[], []], { parent: "10.94.0.0/16" });
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  await using vms = openVms(one);
  await one.cocoonNet("pool", "add", BLOCK);
  await one.cocoonNet("reserve", USED, "--mac", client(1));
  await vms.boot(client(1));
  await one.cocoonNet("reserve", "--remove", USED);
  await two.cocoonNet("move", UNUSED, "--to", "node-2");
  await expect.poll(() => one.via(UNUSED)).toBeDefined();
  await one.broker.ask("POST", "/v1/pool/blocks/remove", { subnet: BLOCK });

  await two.cocoonNet("move", UNUSED, "--to", "node-1");
  await expect.poll(() => one.via(UNUSED)).toBeUndefined();
  const reserve = () => one.cocoonNet("reserve", UNUSED, "--mac", client(2));
  await expect(reserve()).rejects.toThrow();

  await one.cocoonNet("pool", "add", BLOCK);
  await reserve();
  await vms.boot(client(2));
  expect(await one.leaseOf(UNUSED)).toMatchObject({ mac: client(2) });
});
