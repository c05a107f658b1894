// The store is restored from before some moves, and the nodes repair it.

import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER } from "#test/demo/site.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { addPod, addressOf } from "./runtime.ts";

const status = async (node: LocalNode) => (await node.tryCocoonNet("status", "-o", "wide")).stdout;

/** Returns a function that puts the copy back. */
async function backUp(folder: string, copy: string): Promise<() => Promise<void>> {
  await cp(folder, copy, { recursive: true });
  return async () => {
    await rm(folder, { recursive: true });
    await cp(copy, folder, { recursive: true });
  };
}

test.each(oneOf(Object.keys(centralServers)))("%s: no move is repeated", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const { nodes, store, folder } = undo.use(await localCluster(kind, [[], []]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  const move = (ip: string, to: LocalNode) => to.cocoonNet("move", ip, "--to", to.name);
  const areMembers = async () => {
    for (const node of nodes)
      await expect
        .poll(async () => JSON.parse((await node.tryCocoonNet("status", "-o", "json")).stdout))
        .toMatchObject({ cluster: { member: true } });
  };
  const vms = undo.use(openVms(one));
  const [away, back, twice] = [
    await vms.boot(mac(1)),
    await vms.boot(mac(2)),
    await vms.boot(mac(3)),
  ];
  for (const number of [1, 2, 3]) vms.unplug(mac(number));
  const running = undo.use(await runVm(one, mac(4)));
  await move(back, two);
  await store.kill();
  const restoreStore = await backUp(store.folder, join(folder, "store"));
  await store.start();
  await one.broker.stop();
  const restoreDisk = await backUp(one.paths.state, join(folder, "disk"));
  await one.broker.start();
  await areMembers();
  running.resumeOn(two)[Symbol.dispose]();
  for (const ip of [away, running.ip]) await move(ip, two);
  await move(back, one);
  expect(await running.reaches(ROUTER)).toBe(true);

  // The brokers restart too, so only the running VM proves where its address is.
  for (const node of nodes) await node.broker.stop();
  await store.kill();
  await restoreStore();
  await store.start();
  for (const node of nodes) await node.broker.start();
  const listed = () => one.cocoonNet("leases", "--cluster");
  for (const [ip, node] of [
    [away, two],
    [back, one],
    [running.ip, two],
  ] as const)
    await expect.poll(listed).toMatch(new RegExp(`${ip} .*${node.name}`));
  await expect.poll(() => two.via(back)).toBeUndefined();
  for (const node of nodes) await expect.poll(() => status(node)).not.toContain("had moved");
  using started = await runVm(two, mac(1));
  using home = await runVm(one, mac(2));
  expect([started.ip, home.ip]).toEqual([away, back]);
  const net = undo.use(await namespaces("pod"));
  const pod = addressOf(await addPod(one, { id: "pod", namespace: net.pod }));
  for (const vm of [started, running, home]) expect(await vm.reaches(pod)).toBe(true);

  // With an old disk too, node-1 serves an address that node-2 has leased to another VM since.
  for (let step = 0; step < 2; step++) await one.cocoonNet("leases", "--forget", twice);
  await move(twice, two);
  await two.cocoonNet("reserve", twice, "--mac", mac(5));
  using other = await runVm(two, mac(5));
  await one.broker.stop();
  await store.kill();
  await Promise.all([restoreStore(), restoreDisk()]);
  await one.broker.start();
  using stale = await runVm(one, mac(3));
  expect([other.ip, stale.ip]).toEqual([twice, twice]);
  await one.cocoonNet("reserve", twice, "--mac", mac(3));
  await store.start();
  for (const node of nodes)
    await expect.poll(() => status(node)).toContain(`${twice} is in use on this node and on`);
  stale[Symbol.dispose]();
  await one.cocoonNet("leases", "--forget", twice);
  // The reservation keeps the conflict, so not even its VM gets the address.
  expect(await vms.boot(mac(3))).not.toBe(twice);
  expect(await status(one)).toContain(`${twice} is in use on this node and on`);
  await one.cocoonNet("reserve", "--remove", twice);
  for (const node of nodes) await expect.poll(() => status(node)).not.toContain(`${twice} is in`);
  await expect.poll(() => one.via(twice)).toBe("192.0.2.12");
  expect(await other.reaches(ROUTER)).toBe(true);
});
