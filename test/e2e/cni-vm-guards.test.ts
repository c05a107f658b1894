// An address from CNI belongs to its port, and a Cocoon VM with such an address sends from no other.

import { mkdir, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Mac, ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { client } from "#test/kit/client-packet.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { GATEWAY, poolFile, type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { arpRequest, openStation } from "./ethernet.ts";
import { advertisement, ipv6, passing, tagged, udpTo } from "./ipv6-frames.ts";
import { addPod, callNetwork } from "./runtime.ts";
import { datagram, inSet, reported, run } from "./vm-frames.ts";

const FREE = "10.94.0.200";
const twin = (address: string): string => twinOf(prefixOf(ip("fd00:94::"), 64), ip(address));
const undo = new AsyncDisposableStack();
let node: ServingNode;
let vm: Guest, neighbour: Guest, pod: Guest;
type Guest = Awaited<ReturnType<typeof add>>;

async function add(id: string, name: string, real: NetworkNamespace) {
  const namespace = { ...real, path: join(node.folder, "netns", name) };
  await symlink(real.path, namespace.path);
  const { ips, interfaces } = await addPod(node, { id, namespace });
  const address = ips[0]?.address.split("/")[0] ?? "";
  await inSet(node, "pods", address);
  const mac = interfaces.find(({ sandbox }) => sandbox !== undefined)?.mac as Mac;
  return { id, namespace, address, mac, station: undo.use(await openStation(real, "eth0")) };
}

const WAYS = ["IPv4", "ARP", "IPv6", "advertisement"];
/** The ways in which the guest can use the address. */
const uses = ({ station, mac, address: own }: Guest, address: string) =>
  passing(node, station, {
    IPv4: datagram(mac, address),
    ARP: arpRequest({ from: mac, ip: ip(address), target: ip(address) }),
    IPv6: ipv6(mac, twin(address), udpTo(9)),
    advertisement: ipv6(mac, twin(own), advertisement(twin(address), mac)),
  });

beforeAll(async () => {
  node = undo.use(await startNode({ pool: { ...poolFile(), ipv6Prefix: "fd00:94::/64" } }));
  await mkdir(join(node.folder, "netns"));
  const net = undo.use(await namespaces("vm", "neighbour", "pod"));
  vm = await add("VM", "cocoon-VM", net.vm);
  neighbour = await add("NEIGHBOUR", "cocoon-NEIGHBOUR", net.neighbour);
  pod = await add("pod", "pod", net.pod);
});
afterAll(() => undo.disposeAsync());

test("a Cocoon VM sends only from its own address and twin", async () => {
  expect(await uses(vm, vm.address)).toEqual(WAYS);
  for (const address of [neighbour.address, pod.address, FREE])
    expect(await uses(vm, address), address).toEqual([]);
  const frames = { tagged: tagged(datagram(vm.mac, neighbour.address), 7) };
  expect(await passing(node, vm.station, frames)).toEqual([]);
});

test("a VM that counts as a pod takes no address that CNI gave to another port", async () => {
  expect(await uses(pod, pod.address)).toEqual(WAYS);
  expect(await uses(pod, vm.address)).toEqual([]);
});

test("a Cocoon VM loses no frame when its MAC changes after the ADD", async () => {
  await vm.namespace.exec(["ip", "link", "set", "eth0", "address", client(9)]);
  vm = { ...vm, mac: client(9) };
  expect(await uses(vm, vm.address)).toEqual(WAYS);
});

test("a restarted broker keeps the guards, also of a VM whose namespace has lost its name", async () => {
  await node.broker.kill();
  await rm(neighbour.namespace.path);
  await node.broker.start();
  expect(await uses(neighbour, neighbour.address)).toEqual(WAYS);
  expect(await uses(neighbour, FREE)).toEqual([]);
  expect(await uses(pod, neighbour.address)).toEqual([]);
});

test.each([
  { address: FREE, remedy: "--floating" },
  { address: "192.168.50.7", remedy: "--source" },
])("the printed remedy lets a Cocoon VM send from $address", async ({ address, remedy }) => {
  const passed = () => passing(node, vm.station, { frame: datagram(vm.mac, address) });
  expect(await passed()).toEqual([]);
  const commands = /cocoon-net vm set .*/.exec(
    await reported(node, `${vm.mac} sends from ${address}`),
  );
  expect(commands?.[0]).toContain(remedy);
  for (const command of commands?.[0].split(" && ") ?? [])
    await node.cocoonNet(...command.split(" ").slice(1));
  await expect.poll(passed).toEqual(["frame"]);
});

test("a Cocoon VM that answers ARP for a neighbour's address is no duplicate", async () => {
  const spare = "10.94.0.201";
  async function answer() {
    for (const address of [pod.address, spare]) {
      const reply = arpRequest({ from: vm.mac, ip: ip(address), target: ip(GATEWAY) });
      reply.writeUInt16BE(2, 20);
      await vm.station.send(reply);
    }
    return JSON.stringify((await node.broker.ask("GET", `/v1/leases/${spare}`)).body);
  }
  await expect.poll(answer, { interval: 20, timeout: 20_000 }).toMatch(/veth[0-9a-f]{8}/);
  const { problems = [] } = await node.status();
  expect(problems.map(({ code }) => code)).not.toContain("duplicate-address");
});

test("an address leaves its port with its lease", async () => {
  await node.cocoonNet("leases", "--forget", neighbour.address, "--force");
  expect(await uses(neighbour, neighbour.address)).toEqual([]);
  expect((await callNetwork(node, "DEL", pod)).code).toBe(0);
  expect(await run(node, "nft list set bridge cocoon-net leased")).not.toContain(pod.address);
});
