// Which addresses of absent VMs are available, over reboots and restarts, and when a static VM's lease ends.

import { expect, onTestFinished, test } from "vitest";
import { poolView } from "#broker/api/views.ts";
import { levelOf } from "#broker/telemetry/event-levels.ts";
import { type Ip, ip as address } from "#core/address/address.ts";
import { nextAddresses } from "#core/decide/choose-address.ts";
import { decideReleaseVm, decideRemoveVm, decideReserveNamed } from "#core/decide/vm-record.ts";
import type { BusinessEvent } from "#core/events.ts";
import { DAY, MINUTE, SECOND } from "#core/time.ts";
import { START, container, mac, pool, stamp } from "#test/core/lease-fixtures.ts";
import { bootKernel } from "#test/kit/fake-bridge.ts";
import { MemoryDisk } from "#test/kit/memory-disk.ts";
import { defaults } from "#test/kit/services-on.ts";
import { type Host, startVmBroker } from "#test/torture/vms/broker.ts";
import { dhcp } from "#test/torture/vms/vm.ts";

const at = (last: number): Ip => address(`10.9.0.${last}`);

/** A pool of five addresses. `count` VMs run, and VM n has the address n + 1. */
async function nodeWith(count: number, settings: Partial<typeof defaults> = {}) {
  const warnings: string[] = [];
  const host: Host = {
    pool: pool("10.9.0.0/29"),
    cocoon: new Map(),
    kernel: bootKernel(),
    disk: new MemoryDisk({ random: () => 0.5 }),
    bootId: "first",
    now: START,
    starts: 0,
    record(entry) {
      const event = entry as BusinessEvent;
      if (event.event !== undefined && levelOf(event) === "warn") warnings.push(event.event);
    },
  };
  const start = () => startVmBroker(host, false, { ...defaults, ...settings });
  const ports = new Map<number, number>();
  const node = {
    host,
    warnings,
    ports,
    broker: await start(),
    lease: (last: number) => node.broker.leasing.ledger.lease(at(last)),
    available: () => poolView(node.broker.leasing.ledger, host.pool).available,
    order: () => nextAddresses(node.broker.leasing.ledger, host.pool, 9),
    async plug(vm: number) {
      const port = host.kernel.addTap();
      ports.set(vm, port);
      host.kernel.setCarrier(port, true);
      await node.pass(SECOND);
      return port;
    },
    boot: async (vm: number) => dhcp(node.broker.dhcp, await node.plug(vm), mac(vm)),
    async unplug(...vms: number[]) {
      for (const vm of vms) {
        host.kernel.remove(ports.get(vm)!);
        await node.pass(2 * SECOND);
      }
    },
    async pass(time: number) {
      host.now += time;
      await node.broker.recordAbsences();
    },
    async restart() {
      await node.broker.stop();
      host.disk = host.disk.killProcess();
      node.broker = await start();
    },
    async reboot(clockStep = 0) {
      await node.broker.stop();
      host.now += clockStep;
      const bootId = `${host.bootId}+`;
      Object.assign(host, { disk: host.disk.cutPower(), kernel: bootKernel(), bootId });
      node.broker = await start();
    },
    addPod: (requested: readonly Ip[] = []) =>
      node.broker.cni.attach({
        owner: container("pod"),
        attachment: { netns: "/run/netns/pod", stamp: stamp(1, host.bootId) },
        pool: host.pool,
        requested,
        strict: false,
      }),
  };
  onTestFinished(() => node.broker.stop());
  for (let vm = 1; vm <= count; vm++) await node.boot(vm);
  return node;
}

test.each([0, -DAY])(
  "gone VMs keep their order over a reboot, with the clock set by %i ms",
  async (step) => {
    const node = await nodeWith(5);
    await node.unplug(4, 1, 3);
    await node.reboot(step);
    expect(node.order()).toEqual([5, 2, 4].map(at));
    expect(await node.boot(6)).toBe(at(5));
    expect(await node.addPod()).toMatchObject({ leases: [{ ip: at(2) }] });
    expect(node.host.kernel.sets.get("cocoon-net blocked")).toContain(`${mac(4)} . ${at(5)}`);
    expect(node.warnings).toEqual([]);
  },
);

test("a VM that ran until the reboot has five minutes to return, and then comes last", async () => {
  const node = await nodeWith(5);
  await node.reboot();
  await node.pass(4 * MINUTE);
  // A restart of the broker neither ends nor extends that time.
  await node.restart();
  for (const vm of [1, 2, 3, 4]) expect(await node.boot(vm)).toBe(at(vm + 1));
  expect(await node.boot(6)).toBeUndefined();
  await node.pass(MINUTE);
  await node.unplug(2);
  expect(node.order()).toEqual([3, 6].map(at));
  await node.reboot();
  expect(node.order()).toEqual([3, 6].map(at));
});

test("a second reboot gives the whole five minutes again", async () => {
  const node = await nodeWith(5);
  await node.reboot();
  await node.pass(4 * MINUTE);
  await node.reboot();
  await node.pass(4 * MINUTE);
  expect(node.available()).toBe(0);
  await node.pass(MINUTE);
  expect(node.available()).toBe(5);
});

test("a VM that returns late, and without DHCP, is no longer available", async () => {
  const node = await nodeWith(5);
  await node.unplug(1);
  await node.reboot();
  await node.pass(5 * MINUTE);
  for (const vm of [1, 2]) await node.broker.send(await node.plug(vm), mac(vm), at(vm + 1));
  expect(node.available()).toBe(3);
  await node.pass(SECOND);
  await node.reboot();
  expect(node.available()).toBe(3);
});

test("a silent VM that answers ARP keeps its address, and no other VM can answer for it", async () => {
  const node = await nodeWith(5);
  await node.reboot();
  const port = await node.plug(1);
  node.host.kernel.arpAnswers.push(...[2, 3].map((last) => ({ port, mac: mac(1), ip: at(last) })));
  await node.pass(5 * MINUTE);
  expect(node.order()).toEqual([3, 4, 5, 6].map(at));
});

test("without the MAC check, no lease is available", async () => {
  const node = await nodeWith(5, { guestMacCheck: false });
  await node.unplug(1);
  await node.reboot();
  await node.pass(5 * MINUTE);
  expect([node.available(), await node.boot(6)]).toEqual([0, undefined]);
});

test("where relays are allowed, only VMs whose port was deleted are available", async () => {
  const node = await nodeWith(5, { dhcpAllowRelay: true });
  await node.unplug(1);
  await node.reboot();
  await node.pass(5 * MINUTE);
  expect(node.order()).toEqual([at(2)]);
});

test("with a NIC on the bridge, a silent machine keeps its lease, because it may have outlived the reboot", async () => {
  const node = await nodeWith(5);
  await node.unplug(1);
  await node.reboot();
  node.host.kernel.setCarrier(node.host.kernel.addNic(), true);
  await node.pass(5 * MINUTE);
  expect(node.order()).toEqual([at(2)]);
});

test("a reservation and a pod can name the address of a gone VM, but not of a running one", async () => {
  const node = await nodeWith(3);
  await node.unplug(1, 2);
  const reserve = (last: number) =>
    node.broker.reserve({ holder: { kind: "mac", name: mac(9) }, ip: at(last) });
  expect(await reserve(4)).toMatchObject({ code: "address-unavailable" });
  expect(await node.addPod([at(4)])).toMatchObject({ kind: "refused" });
  expect(await reserve(3)).toMatchObject({ ip: at(3) });
  // This request fails for another reason, so no lease may end for it.
  expect(await reserve(2)).toMatchObject({ code: "address-unavailable" });
  expect(node.lease(2)?.state).toBe("leased");
  expect(await node.addPod([at(2)])).toMatchObject({ leases: [{ ip: at(2) }] });
});

test("a request is not refused when another frees an address in the same commit", async () => {
  const node = await nodeWith(5);
  await node.unplug(1);
  const [added] = await Promise.all([
    node.addPod(),
    Promise.resolve().then(() =>
      node.broker.dhcp.release({ mac: mac(2), ip: at(3) }, node.ports.get(2)),
    ),
  ]);
  expect(added).toMatchObject({ leases: [{ ip: at(3) }] });
});

test("a VM's second MAC takes a gone VM's address, but not from the last tenth", async () => {
  const node = await nodeWith(4);
  const port = await node.plug(5);
  await dhcp(node.broker.dhcp, port, mac(5));
  await node.unplug(1, 2);
  expect(await dhcp(node.broker.dhcp, port, mac(6))).toBe(at(2));
  expect(await node.broker.dhcp.offer({ mac: mac(7) }, port)).toEqual({ kind: "limited" });
  expect(node.lease(3)?.state).toBe("leased");
});

async function withStaticVm(settings?: Partial<typeof defaults>) {
  const node = await nodeWith(0, settings);
  const submit = node.broker.leasing.submit.bind(node.broker.leasing);
  await submit("RESERVE", (ledger) =>
    decideReserveNamed(ledger, node.host.pool, { name: "db", mac: mac(1), ip: at(2) }),
  );
  const port = await node.plug(1);
  await node.broker.send(port, mac(1), at(2));
  const run = (command: "release" | "remove") =>
    node.broker.leasing.submit<unknown>("FORGET", (ledger, moment) =>
      (command === "release" ? decideReleaseVm : decideRemoveVm)(ledger, "db", moment),
    );
  return { node, port, run };
}

test.each(["release", "remove"] as const)(
  "vm %s ends a static lease whose port is gone",
  async (command) => {
    const { node, run } = await withStaticVm();
    await node.unplug(1);
    expect(node.lease(2)?.state).toBe("leased");
    await run(command);
    expect(node.lease(2)?.state).toBe("cooling");
  },
);

test.each(["release", "remove"] as const)(
  "after vm %s, a static lease ends with its port",
  async (command) => {
    const { node, port, run } = await withStaticVm();
    node.host.kernel.setCarrier(port, command === "remove");
    await node.pass(SECOND);
    await run(command);
    await node.restart();
    await node.pass(SECOND);
    expect(node.lease(2)?.state).toBe("leased");
    await node.unplug(1);
    expect(node.lease(2)?.state).toBe("cooling");
  },
);

test("a released static VM that runs again keeps its lease when its port goes", async () => {
  const { node, port, run } = await withStaticVm();
  node.host.kernel.setCarrier(port, false);
  await node.pass(SECOND);
  await run("release");
  node.host.kernel.setCarrier(port, true);
  await node.broker.send(port, mac(1), at(2));
  await node.pass(SECOND);
  await node.unplug(1);
  expect(node.lease(2)?.state).toBe("leased");
});

test("without the MAC check, a removed static VM keeps its lease while it answers ARP", async () => {
  const { node, run } = await withStaticVm({ guestMacCheck: false });
  await node.unplug(1);
  node.host.kernel.arpAnswers.push({ port: await node.plug(1), mac: mac(1), ip: at(2) });
  await run("remove");
  await node.pass(SECOND);
  expect(node.lease(2)?.state).toBe("leased");
  await node.unplug(1);
  expect(node.lease(2)?.state).toBe("cooling");
});
