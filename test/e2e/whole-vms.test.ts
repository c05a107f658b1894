// A VM's name, source prefixes and reservations move with its addresses.

import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { startCocoonDaemon } from "#test/kit/cocoon-daemon.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { type RunningVm, runVm } from "#test/kit/running-vm.ts";
import { oneOf } from "#test/kit/sweep.ts";

const ROUTER = "192.0.2.1";
const VM_ID = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
const PREFIX = "192.168.50.0/24";
let cluster: Awaited<ReturnType<typeof localCluster>>;
let one: LocalNode, two: LocalNode, three: LocalNode;

beforeAll(async () => {
  const [kind] = oneOf(Object.keys(centralServers));
  cluster = await localCluster(kind!, [["--follow"], ["--follow"], []]);
  [one, two, three] = [cluster.nodes[0]!, cluster.nodes[1]!, cluster.nodes[2]!];
}, 300_000);
afterAll(() => cluster[Symbol.asyncDispose]());

const run = async (node: LocalNode, line: string) =>
  (await node.cocoonNet(...line.split(" "))).trim();
const recordOf = async (node: LocalNode, name: string) =>
  JSON.parse(await run(node, "vm list -o json")).find((vm: { name: string }) => vm.name === name);

async function migrate(node: LocalNode, ...nics: RunningVm[]): Promise<void> {
  for (const nic of nics) nic.resumeOn(node)[Symbol.dispose]();
  for (const nic of nics) expect(await nic.reaches(ROUTER)).toBe(true);
}

test("a VM with two reserved interfaces and a source prefix goes away and back", async () => {
  await run(one, `vm set db --mac ${mac(1)} --mac ${mac(2)} --source ${PREFIX}`);
  const addresses = [await run(one, "reserve --vm db"), await run(one, `reserve --mac ${mac(2)}`)];
  using first = await runVm(one, mac(1));
  using second = await runVm(one, mac(2));
  const whole = { macs: [mac(1), mac(2)], sources: [PREFIX], addresses };
  // libvirt's hook names the VM before it arrives.
  await run(two, `vm set db --mac ${mac(1)} --mac ${mac(2)}`);
  for (const [from, to] of [
    [one, two],
    [two, one],
    [one, two],
  ] as const) {
    await migrate(to, first, second);
    await expect.poll(() => recordOf(to, "db")).toMatchObject(whole);
    await expect.poll(() => to.via(PREFIX)).toBe(first.ip);
    expect(await recordOf(from, "db")).toBeUndefined();
  }
});

test("an old lease on the new node does not keep the address from following", async () => {
  await using earlier = openVms(two);
  const old = await earlier.boot(mac(3));
  earlier.unplug(mac(3));
  using vm = await runVm(three, mac(3));
  // QEMU's RARP is the only frame.
  vm.resumeOn(two)[Symbol.dispose]();
  await expect.poll(() => two.leaseOf(vm.ip)).toMatchObject({ mac: mac(3) });
  expect(await vm.reaches(ROUTER)).toBe(true);
  await expect.poll(() => two.leaseOf(old)).toBeUndefined();
  // The address in use moves on, and not the old one.
  await migrate(one, vm);
  expect(await one.leaseOf(old)).toBeUndefined();
});

test("a cluster reservation comes to a VM that resumes without DHCP, without follow", async () => {
  for (const node of [one, three]) await run(node, `vm set web --mac ${mac(4)}`);
  const ip = await run(one, "reserve --vm web --cluster");
  using vm = await runVm(one, mac(4));
  expect(vm.ip).toBe(ip);
  await expect.poll(() => run(three, "reserve --list")).toMatch(/VM web.* elsewhere/);
  await migrate(three, vm);
  await migrate(one, vm);
});

test("an idle VM migrates again before it has used its address", async () => {
  using vm = await runVm(one, mac(8));
  vm.resumeOn(two)[Symbol.dispose]();
  await expect.poll(() => two.leaseOf(vm.ip)).toBeDefined();
  await migrate(one, vm);
});

test("a VM migrates again before its second node has asked", async () => {
  using vm = await runVm(three, mac(9));
  process.kill(two.broker.pid(), "SIGSTOP");
  try {
    vm.resumeOn(two)[Symbol.dispose]();
    await migrate(one, vm);
  } finally {
    process.kill(two.broker.pid(), "SIGCONT");
  }
  // Each hop meets the move before it at another step.
  for (const wait of [0, 5, 10, 20, 40]) {
    vm.resumeOn(two)[Symbol.dispose]();
    await delay(wait);
    await migrate(one, vm);
    await expect.poll(() => run(one, "leases --cluster")).toMatch(new RegExp(`${vm.ip} .*node-1`));
  }
  await expect.poll(() => two.leaseOf(vm.ip)).toBeUndefined();
  expect(await vm.reaches(ROUTER)).toBe(true);
});

test("a cluster reservation comes to a VM that only Cocoon names, without DHCP", async () => {
  await using cocoon = await startCocoonDaemon(join(three.folder, "cocoond.sock"));
  cocoon.add(VM_ID, "cache");
  await run(one, `vm set cache --mac ${mac(10)}`);
  await run(one, "reserve --vm cache --cluster");
  using vm = await runVm(one, mac(10));
  expect(await vm.reaches(ROUTER)).toBe(true);
  vm.resumeOn(three)[Symbol.dispose]();
  const ip = (line: string) => three.namespace.exec(["ip", ...line.split(" ")]);
  const { ifname } = JSON.parse(await ip(`-j link show master ${three.bridge}`)).at(-1);
  await ip(`link set ${ifname} down`);
  await ip(`link set ${ifname} name bt${VM_ID.slice(0, 8)}-0 up`);
  expect(await vm.reaches(ROUTER)).toBe(true);
});

test("a deleted VM's address returns to its block", async () => {
  const vm = await runVm(one, mac(6));
  await migrate(two, vm);
  await expect.poll(() => two.leaseOf(vm.ip)).toBeDefined();
  vm[Symbol.dispose]();
  // The second command ends the cooling.
  for (let step = 0; step < 2; step++) await run(two, `leases --forget ${vm.ip}`);
  await expect.poll(() => run(two, "nodes")).not.toContain(`${vm.ip}/32`);
  expect(await run(one, `reserve ${vm.ip} --mac ${mac(7)}`)).toBe(vm.ip);
});

test("a static address moves with its reservation, and goes home with it from a forgotten node", async () => {
  const ip = await run(one, `reserve --vm fixed --mac ${mac(5)}`);
  using vm = await runVm(one, mac(5), ip);
  // A new tap carries traffic for some milliseconds before the broker checks it. Only a lease follows its VM.
  await expect.poll(async () => (await vm.reaches(ROUTER)) && one.leaseOf(ip)).toBeTruthy();
  await migrate(two, vm);
  await migrate(one, vm);
  await expect.poll(() => one.leaseOf(ip)).toMatchObject({ until: expect.stringMatching(/^209/) });

  vm.resumeOn(three)[Symbol.dispose]();
  await run(one, `move ${ip} --to node-3`);
  expect(await vm.reaches(ROUTER)).toBe(true);
  expect(await recordOf(one, "fixed")).toBeUndefined();
  await expect.poll(() => run(one, "leases --cluster")).toContain(`${ip} `);
  await three.broker.stop();
  await run(one, "node forget node-3 --confirm-powered-off");
  await expect.poll(() => recordOf(one, "fixed")).toMatchObject({ addresses: [ip] });
});
