// On a Kubernetes node, init leaves interface slots to the cluster's pods.

import { expect, it } from "vitest";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { openNode } from "./node.ts";

const OPEN = { isSizeOpen: true };

async function kubernetesNode(options: Parameters<typeof openNode>[0] = {}) {
  const node = await openNode(options);
  node.host.hasKubelet = true;
  return node;
}

it("takes half of the free slots, says so, and records that size for later runs", async () => {
  await using node = await kubernetesNode();
  const { pool, plan, degraded } = await node.init(OPEN);
  expect([pool.eniIDs?.length, pool.ips?.length, degraded]).toEqual([3, 60, []]);
  expect(plan.warnings.join()).toContain(
    "4 of 7 free interface slots are left to the cluster's pods",
  );
  expect(provisioningOf(pool)?.poolSize).toBe(60);
  expect((await node.init({ poolSize: 100 })).pool.eniIDs).toHaveLength(5);
});

it("a growing node attaches half too, and keeps the interfaces that it has", async () => {
  await using node = await kubernetesNode();
  const growing = { ...OPEN, growing: true, poolSize: 253 };
  expect((await node.init(growing)).pool.eniIDs).toHaveLength(3);
  await node.init({ ...growing, isSizeOpen: false });
  const { pool, plan } = await node.init(growing);
  expect(pool.eniIDs).toHaveLength(7);
  expect(plan.steps.filter(({ action }) => action !== "keep")).toEqual([]);
});

it("takes the last free slot only when it is asked to", async () => {
  await using node = await kubernetesNode({ maxEnis: 2 });
  await expect(node.init(OPEN)).rejects.toMatchObject({ hint: "to take it, give --pool-size 20" });
  expect((await node.init({ poolSize: 20 })).pool.ips).toHaveLength(20);
});

it("takes every slot of a machine without a kubelet", async () => {
  await using node = await openNode();
  expect((await node.init(OPEN)).pool.eniIDs).toHaveLength(7);
});
