// A dead node's interfaces and subnet, taken away by another machine, whether its instance is off or gone; the next node gets the block.

import { expect, it } from "vitest";
import { remoteMachine } from "#cli/cluster/cloud-worker.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { NODES } from "#test/clouds/volcengine/standard-scenario.ts";
import { block, joinNode, openNode } from "./node.ts";

const never = new AbortController().signal;
const SUBNET = "172.20.100.0/24";

it.each([
  ["off", "stopped", { kind: "instance-status", id: NODES[0], status: "STOPPED" }],
  ["gone", "absent", { kind: "terminate", id: NODES[0] }],
] as const)("of an instance that is %s", async (_, state, change) => {
  await using node = await openNode();
  await node.init({ poolSize: 40 });
  const pool = node.pool() ?? expect.unreachable("a pool");
  const { machine = {} } = machineOf(pool);
  const dead = remoteMachine({
    node: "node-1",
    machine,
    eniIDs: [...pool.eniIDs],
    blocks: [SUBNET],
  });
  const { remote } = node.open();
  const holds = [...pool.eniIDs, pool.subnetID];
  expect(await remote.look(dead, never)).toEqual({ state: "running", holds });
  node.fake.change(change);
  expect(await remote.look(dead, never)).toMatchObject({ state });
  await remote.take(dead, never);
  await remote.take(dead, never);
  expect(await remote.look(dead, never)).toEqual({ state, holds: [] });
  await using api = await node.fake.listen();
  await using next = await joinNode(node.fake, api.url, { index: 1 });
  await next.init({ subnet: block(SUBNET), poolSize: 40 });
  expect(next.pool()?.ips).toHaveLength(40);
});

it.each([
  ["no instance of the VPC", [...NODES], "cloud-denied"],
  ["its interfaces, but not the instance", [NODES[0]], "running"],
])("an instance is not gone when the credentials see %s", async (_, unlisted, outcome) => {
  await using node = await openNode();
  await node.init({ poolSize: 1 });
  const { machine = {} } = machineOf(node.pool() ?? expect.unreachable("a pool"));
  const silent = remoteMachine({ node: "node-1", machine, eniIDs: [], blocks: [SUBNET] });
  node.fake.settings.unlistedInstances.push(...unlisted);
  const { remote } = node.open();
  for (const access of [remote, remote.detaching])
    expect(
      await access.look(silent, never).then(
        ({ state }) => state,
        ({ code }) => code,
      ),
    ).toBe(outcome);
});
