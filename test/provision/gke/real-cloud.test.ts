// init copes with behaviour of Compute Engine and its guest agent that differs between projects and images.

import { chmodSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { gkeNode } from "#test/clouds/gce/scenario.ts";
import { NODE, SUBNET, goalOf, testNode } from "./node.ts";

const PODS = "10.4.1.0/24";
const BELOW_PODS = "10.1.0.0/24";
const CONFIG = "/etc/default/instance_configs.cfg";

it("takes back a range that the cloud sorts before the pod range", async () => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack, { options: { sortsAliases: true } });
  await expect(node.init(goalOf(BELOW_PODS))).rejects.toThrow(`before the pod range ${PODS}`);
  expect(node.aliases()).toEqual([PODS]);
});

it.each([5, 6, 7, 8, 9])("never publishes such a range after a kill at save %i", async (save) => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack, { options: { sortsAliases: true } });
  await expect(node.init(goalOf(BELOW_PODS), { kill: { save, when: "after" } })).rejects.toThrow();
  await expect(node.init(goalOf(BELOW_PODS))).rejects.toThrow("before the pod range");
  await node.teardown();
  expect(node.aliases()).toEqual([PODS]);
});

it("keeps a lower range where the cloud keeps the order, and reports a later change", async () => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack);
  await node.init(goalOf(BELOW_PODS));
  expect(await node.differences()).toEqual([]);
  for (const nic of node.fake.state.resources.instanceNamed(NODE).interfaces)
    nic.aliases = nic.aliases.toReversed();
  expect(await node.differences()).toMatchObject([{ recorded: PODS, found: BELOW_PODS }]);
});

it.each([2, 3, 4, 6, 7, 8])("finishes after a kill at save %i without a filter", async (save) => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack, { options: { filtersOperations: false, callsUntilDone: 6 } });
  await expect(node.init(undefined, { kill: { save, when: "before" } })).rejects.toThrow("killed");
  await node.init();
  expect(node.aliases()).toEqual([PODS, SUBNET]);
});

it.each([false, true])(
  "names a range's owner among 220 nodes (zone down: %s)",
  async (zoneDown) => {
    await using stack = new AsyncDisposableStack();
    const instances = Array.from({ length: 220 }, (_, index) => gkeNode(index + 1));
    const node = await testNode(stack, { instances, options: { zoneDown } });
    for (const nic of node.fake.state.resources.instanceNamed("gke-demo-pool-220").interfaces)
      nic.aliases = [...nic.aliases, { ipCidrRange: SUBNET, subnetworkRangeName: "cocoon-pods" }];
    await expect(node.init()).rejects.toThrow("instance gke-demo-pool-220");
  },
);

it.each([".distro", ".template"])("overrides ip_aliases of the %s file", async (ending) => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack);
  const on = "[IpForwarding]\nip_aliases = true\n";
  node.write(CONFIG, "[IpForwarding]\nip_aliases = false\n");
  node.write(CONFIG + ending, on);
  await node.init();
  expect(node.read(`${CONFIG}.template`)).toContain("ip_aliases = false");
  expect(await node.differences()).toEqual([]);
  await node.teardown();
  expect(node.read(CONFIG + ending)).toBe(on);
  expect(node.read(CONFIG)).toContain("ip_aliases = false");
});

it("restarts the core plugin of a newer guest agent", async () => {
  await using stack = new AsyncDisposableStack();
  const node = await testNode(stack);
  node.write("/usr/bin/ggactl_plugin", '#!/bin/sh\necho "$@" >"$0.called"\n');
  chmodSync(join(node.root, "/usr/bin/ggactl_plugin"), 0o755);
  await node.init();
  expect(node.read("/usr/bin/ggactl_plugin.called")).toBe("coreplugin restart\n");
});
