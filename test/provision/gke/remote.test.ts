// A dead node's alias range, taken from its stopped instance by another machine, and given to a new node.

import { expect, it } from "vitest";
import { remoteMachine } from "#cli/cluster/cloud-worker.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { NODE, SUBNET, type TestNode, testNode } from "./node.ts";

const never = new AbortController().signal;

/** As the node told the cluster of itself. */
function machineIn({ pool }: TestNode) {
  const { machine } = pool === undefined ? {} : machineOf(pool);
  if (machine === undefined) return expect.unreachable("a node of a cloud");
  return remoteMachine({ node: NODE, machine, eniIDs: [], blocks: [SUBNET] });
}

it("shows whether the instance runs, and takes away our alias range alone, once", async () => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack);
  const before = node.aliases();
  await node.init();
  const { remote } = node.open();
  const machine = machineIn(node);
  expect(await remote.look(machine, never)).toMatchObject({ state: "running", holds: [SUBNET] });
  node.fake.change({ kind: "set-status", instance: NODE, status: "SUSPENDED" });
  expect(await remote.look(machine, never)).toMatchObject({ state: "running" });
  node.fake.change({ kind: "set-status", instance: NODE, status: "TERMINATED" });
  expect(await remote.look(machine, never)).toMatchObject({ state: "stopped", holds: [SUBNET] });
  node.fake.faults.plan({ call: "instances.updateNetworkInterface", nth: 1, kind: "lost-after" });
  await remote.take(machine, never);
  await remote.take(machine, never);
  expect(await remote.look(machine, never)).toMatchObject({ state: "stopped", holds: [] });
  expect(node.aliases()).toEqual(before);
});

it("a new instance of the same name is another machine: nothing is taken from it", async () => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack);
  await node.init();
  const machine = machineIn(node);
  node.fake.change({ kind: "recreate-instance", instance: NODE });
  node.pool = undefined;
  await node.init();
  const { remote } = node.open();
  expect(await remote.look(machine, never)).toEqual({ state: "absent", holds: [] });
  await remote.take(machine, never);
  expect(node.aliases()).toContain(SUBNET);
});

it("an instance is gone only if the credentials can see its zone's operations", async () => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack);
  await node.init();
  const machine = machineIn(node);
  const deleted = { ...machine, identity: { ...machine.identity, name: "deleted" } };
  expect(await node.open().remote.look(deleted, never)).toMatchObject({ state: "absent" });
  const blind = await testNode(stack, {
    permissions: { "demo-project": ["compute.instances.get"] },
  });
  await expect(blind.open().remote.look(deleted, never)).rejects.toThrow("cannot confirm");
});
