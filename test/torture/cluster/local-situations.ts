// What happens to VMs and their hosts on platform `local`. The operator runs only the commands of docs/migration.md.

import { setTimeout as delay } from "node:timers/promises";
import { ROUTER } from "#test/demo/site.ts";
import { dhcpClient } from "#test/demo/tenant.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import type { LocalNode } from "#test/kit/local-cluster.ts";
import { announce, runVm } from "#test/kit/running-vm.ts";
import { openTap } from "#test/kit/tap.ts";
import { makePeace, requireNo } from "./local-rules.ts";
import { TROUBLES } from "./local-troubles.ts";
import { Broken, type Vm, type World, nameVm, run } from "./local-world.ts";

const ADOPT = "adopt --platform local --manage-iptables";
/** Longer than the store's copy of a node's leases and records lags. */
const COPIED = 3_000;
/** It sends a line every 100 ms, so that it speaks first on its new node. */
const SERVER = `net.createServer((peer) => setInterval(() => peer.write("news\\n"), 100)).listen(7000, () => console.log("listening"))`;

type Situation = (world: World) => Promise<void>;

const until = (holds: () => boolean | Promise<boolean>, fault: string) =>
  requireNo(
    async () => ((await holds()) ? undefined : fault),
    () => delay(250),
  );

async function evacuate(world: World, node: LocalNode): Promise<void> {
  await Promise.all(world.vmsOn(node).map((vm) => world.migrate(vm, world.otherThan(node))));
}

/** The VM starts anew, and must get the addresses that it had. */
async function boot(vm: Vm, node: LocalNode): Promise<void> {
  vm.node = node;
  for (const nic of vm.nics) {
    nic.running = await runVm(node, nic.mac, vm.isStatic ? nic.ip : undefined);
    if (nic.running.ip !== nic.ip)
      throw new Broken(`${nic.mac} got ${nic.running.ip} on ${node.name}, and had ${nic.ip}`);
  }
}

async function awaitCopy(node: LocalNode, ip: string): Promise<void> {
  const copies = async () => (await node.tryCocoonNet("leases", "--cluster")).stdout;
  const line = new RegExp(`^(?=.*\\b${ip} )(?=.*${node.name})`, "m");
  await until(async () => line.test(await copies()), `the store lacks ${ip} on ${node.name}`);
}

/** Returns a node that had VMs, when its session has ended. */
async function loseHost(world: World): Promise<LocalNode> {
  const { node } = world.random.pick(world.vms);
  const copied = delay(COPIED);
  for (const { ip } of world.vmsOn(node).flatMap(({ nics }) => nics)) await awaitCopy(node, ip);
  await copied;
  await node.broker.kill();
  await world.powerOff(node);
  await world.awaitSilence(node, world.otherThan(node));
  return node;
}

const migration =
  (trouble: (typeof TROUBLES)[string]): Situation =>
  async (world) => {
    const { random, vms, otherThan } = world;
    const vm = random.pick(vms);
    const to = otherThan(vm.node);
    if (random.below(2) === 0) await nameVm(vm, to);
    // A copy of another VM's MAC takes nothing.
    const victim = random.pick(vms.filter((one) => one !== vm));
    using copy = openTap(otherThan(victim.node));
    announce(copy, victim.macs[0]!);
    const troubled = trouble(world);
    await world.migrate(vm, to);
    await makePeace(world, await troubled);
  };

export const SITUATIONS: Record<string, Situation> = {
  ...Object.fromEntries(
    Object.entries(TROUBLES).map(([name, trouble]) => [`migration, ${name}`, migration(trouble)]),
  ),

  async "migrates again at once"(world) {
    const vm = world.random.pick(world.vms);
    for (let hops = 2 + world.random.below(2); hops > 0; hops--)
      await world.migrate(vm, world.otherThan(vm.node));
  },

  async "old lease on the new node"(world) {
    const vm = world.vms.find(({ name }) => name === undefined)!;
    const to = world.otherThan(vm.node);
    {
      await using earlier = openVms(to);
      await earlier.boot(vm.macs[0]!);
    }
    await world.migrate(vm, to);
  },

  async "wakes from memory"(world) {
    const vm = world.vms.find(({ reserved }) => reserved === "cluster")!;
    const [to, { running }] = [world.otherThan(vm.node), vm.nics[0]!];
    running[Symbol.dispose]();
    // Only the name counts after the 30 seconds in which an address follows a MAC.
    await delay(world.random.pick([0, 40_000]));
    await nameVm(vm, to);
    running.resumeOn(to);
    vm.node = to;
  },

  async "outside connection, then deleted"(world) {
    const home = world.random.pick(world.nodes);
    const [to, mac] = [world.otherThan(home), world.newMac()];
    const node = (script: string) => [process.execPath, "-e", script];
    await using undo = new AsyncDisposableStack();
    const vm = undo.use(await dhcpClient({ ...home, mac }));
    const [ip, port] = [await vm.address(), `guest${mac.slice(-2)}`];
    const server = undo.use(vm.namespace.spawn(node(SERVER)));
    await until(() => server.stdout().includes("listening"), `${ip} does not listen`);
    const client = undo.use(
      world.site.spawn(node(`net.connect(7000, "${ip}").pipe(process.stdout)`)),
    );
    await until(() => client.stdout() !== "", `the router does not reach ${ip}`);
    await home.namespace.exec(["ip", "link", "set", port, "netns", to.namespace.name]);
    await to.namespace.exec(["ip", "link", "set", port, "master", to.bridge, "up"]);
    await vm.ping(ROUTER);
    const before = client.stdout().length;
    await until(() => client.stdout().length > before + 100, `the connection to ${ip} broke`);
    await to.namespace.exec(["ip", "link", "delete", port]);
    await undo.disposeAsync();
    // The second command ends the cooling.
    for (let step = 0; step < 2; step++) await run(to, `leases --forget ${ip}`);
    const isHome = async () => !(await run(to, "nodes")).includes(`${ip}/32`);
    await until(isHome, `the deleted VM's ${ip} has not returned to its block`);
  },

  async "host rebooted"(world) {
    const { node } = world.random.pick(world.vms);
    const guests = world.vmsOn(node);
    await evacuate(world, node);
    await node.broker.stop();
    await world.powerOff(node);
    await makePeace(world);
    await world.powerOn(node);
    await Promise.all(guests.map((vm) => world.migrate(vm, node)));
  },

  async "host retired"(world) {
    const node = world.random.pick(world.nodes);
    await evacuate(world, node);
    await makePeace(world);
    await node.broker.stop();
    await world.powerOff(node);
    await run(world.otherThan(node), `node forget ${node.name} --confirm-powered-off`);
    await makePeace(world);
    await world.powerOn(node, ADOPT);
  },

  async "host dead"(world) {
    const dead = await loseHost(world);
    await run(world.otherThan(dead), `node forget ${dead.name} --confirm-powered-off`);
    for (const vm of world.vmsOn(dead)) {
      const to = world.otherThan(dead);
      if (vm.name !== undefined && world.random.below(3) > 0) await nameVm(vm, to);
      else for (const { ip } of vm.nics) await run(to, `move ${ip} --to ${to.name}`);
      await boot(vm, to);
    }
    await makePeace(world);
    await world.powerOn(dead, ADOPT);
  },

  async "host replaced"(world) {
    const dead = await loseHost(world);
    await world.powerOn(dead, `takeover ${dead.name} --confirm-powered-off --yes`);
    for (const vm of world.vmsOn(dead)) await boot(vm, dead);
  },
};
