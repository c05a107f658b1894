// `vm attach` and `vm detach` on a running broker, with real taps and frames.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { attachAnswer } from "#api/vm-ports.ts";
import { type Mac, ip as address } from "#core/address/address.ts";
import { client } from "#test/kit/client-packet.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import {
  GATEWAY,
  MTU,
  type ServingNode,
  ping,
  poolFile,
  startNode,
} from "#test/kit/serving-node.ts";
import { type Tap, openLooseTap } from "#test/kit/tap.ts";
import { arpRequest, openStation } from "./ethernet.ts";
import { ipv6, passing, udpTo } from "./ipv6-frames.ts";
import { addPod } from "./runtime.ts";
import { datagram, isolatedPorts, reported, run } from "./vm-frames.ts";

let node: ServingNode;
beforeAll(async () => {
  node = await startNode({ pool: { ...poolFile(), ipv6Prefix: "fd00:94::/64" } });
});
afterAll(() => node[Symbol.asyncDispose]());

const put = (name: string, port: string, body?: object, on = node) =>
  on.broker.ask("PUT", `/v1/vms/${name}/ports/${port}`, body);
async function attach(name: string, port: string, body?: object, on = node) {
  const { status, body: answer } = await put(name, port, body, on);
  expect(status, JSON.stringify(answer)).toBe(200);
  const { mac, ip = "", ...rest } = attachAnswer.parse(answer);
  return { ...rest, mac: mac as Mac, ip };
}
const addTap = (name: string, on = node) => run(on, `ip tuntap add ${name} mode tap`);
const names = async (on = node) => JSON.stringify((await on.broker.ask("GET", "/v1/vms")).body);
const passes = async (tap: Tap, mac: string, source: string) =>
  (await passing(node, tap, { frame: datagram(mac, source) })).length > 0;
const stateOf = async (ip: string) => (await node.lease(ip))?.state;

test("the network is ready before the VM starts, and `detach` takes it away", async () => {
  await addTap("web0");
  const command = ["vm", "attach", "web_1", "--port", "web0", "-o", "json"];
  const answer = JSON.parse(await node.cocoonNet(...command)) as { mac: Mac };
  const { mac } = answer;
  expect(answer).toEqual({
    name: "web_1",
    port: "web0",
    mac: expect.stringMatching(/^06:/) as string,
    ip: "10.94.0.2",
    prefixLength: 24,
    gateway: GATEWAY,
    dns: [GATEWAY],
    mtu: MTU,
    ipv6: "fd00:94::a5e:2",
    ipv6PrefixLength: 128,
    ipv6Gateway: "fe80::1",
    ipv6Dns: [],
    kernelArgs: `ip=10.94.0.2::${GATEWAY}:255.255.255.0:web-1:eth0:off:${GATEWAY}`,
  });
  expect(await run(node, "ip link show web0")).toMatch(/UP.* master cni0/);
  expect(await isolatedPorts(node)).toContain("web0");
  expect(await node.routeOf("10.94.0.2")).toContain("cni0");
  expect(JSON.parse(await node.cocoonNet(...command))).toEqual(answer);

  // The first frames need no broker.
  process.kill(node.broker.pid(), "SIGSTOP");
  using tap = openLooseTap(node, "web0");
  await expect.poll(() => run(node, "bridge link show dev web0")).toContain("forwarding");
  const own = { IPv4: datagram(mac, "10.94.0.2"), IPv6: ipv6(mac, "fd00:94::a5e:2", udpTo(9)) };
  const foreign = { MAC: datagram(client(1), "10.94.0.2"), address: datagram(mac, "10.94.0.9") };
  const passed = await passing(node, tap, { ...foreign, ...own });
  process.kill(node.broker.pid(), "SIGCONT");
  expect(passed).toEqual(Object.keys(own));

  expect(await node.cocoonNet("vm", "detach", "web_1")).toBe("released 10.94.0.2\n");
  expect(await node.cocoonNet("vm", "detach", "web_1")).toBe("released nothing\n");
  expect(await stateOf("10.94.0.2")).toBe("cooling");
  expect(await run(node, "ip link show web0")).not.toContain("master");
  expect(await names()).not.toContain("web_1");
  expect(node.broker.logs()).not.toContain("port.detached");
});

test("DHCP tells the same address, and the guest cannot end the lease", async () => {
  const mac = client(2);
  node.vms.plug(mac, "dhcp0");
  const { ip } = await attach("dhcp", "dhcp0", { mac, ip: "10.94.0.77" });
  expect([ip, await node.vms.boot(mac)]).toEqual(["10.94.0.77", "10.94.0.77"]);
  await node.vms.send({ type: "release", mac, ciaddr: ip, serverId: GATEWAY }, ip);
  await node.vms.send({ type: "decline", mac, requested: ip, serverId: GATEWAY });
  const other = { type: "request", mac, requested: "10.94.0.78" } as const;
  expect(await node.vms.ask(other)).toMatchObject({ type: "nak" });
  expect(await stateOf(ip)).toBe("leased");
  expect(node.broker.logs()).toContain(`the VM declines ${ip}`);
});

test.each(["runs", "is gone"])("a fork never affects a parent that %s", async (fate) => {
  const id = fate === "runs" ? 10 : 20;
  const [parentMac, forkMac] = [client(id), client(id + 1)];
  const parentTap = node.vms.plug(parentMac);
  const parent = await attach(`parent${id}`, parentTap.name, { mac: parentMac });
  if (fate !== "runs") node.vms.unplug(parentMac);
  const tap = node.vms.plug(forkMac);
  const fork = await attach(`fork${id}`, tap.name, { mac: forkMac });
  const frames = {
    IPv4: datagram(parentMac, parent.ip),
    ARP: arpRequest({ from: parentMac, ip: address(parent.ip), target: address(GATEWAY) }),
    "own MAC": datagram(forkMac, parent.ip),
  };
  expect(await passing(node, tap, frames)).toEqual([]);
  await reported(node, `the MAC ${parentMac}, and the port is attached with ${forkMac}`);
  expect(await passes(tap, forkMac, fork.ip)).toBe(true);
  expect((await node.status()).warnings.join()).not.toContain(`the MAC ${parentMac}`);
  expect(await node.vms.boot(forkMac)).toBe(fork.ip);
  if (fate === "runs") expect(await passes(parentTap, parentMac, parent.ip)).toBe(true);
  else expect(await node.lease(parent.ip)).toMatchObject({ mac: parentMac, vmState: "gone" });
});

test("a second port is a second interface, and each returns with its MAC and address", async () => {
  for (const name of ["nic0", "nic1"]) await addTap(name);
  const nics = [await attach("two", "nic0"), await attach("two", "nic1")] as const;
  expect(nics[1].kernelArgs).toContain(":eth1:");
  {
    using tap = openLooseTap(node, "nic1");
    for (const { ip } of nics) await expect.poll(() => passes(tap, nics[1].mac, ip)).toBe(true);
  }
  for (const name of ["nic0", "nic1"]) await run(node, `ip link del ${name}`);
  for (const name of ["nic1", "new0"]) await addTap(name);
  expect(await attach("two", "nic1")).toEqual(nics[1]);
  expect(await attach("two", "new0")).toEqual({ ...nics[0], port: "new0" });
  const { body } = await node.broker.ask("DELETE", "/v1/vms/two/ports/nic1");
  expect(body).toEqual({ name: "two", released: [nics[1].ip] });
  expect(await stateOf(nics[0].ip)).toBe("leased");
});

test("a new tap with the name of a deleted one is not that VM's", async () => {
  await addTap("slot");
  const first = await attach("first", "slot");
  await run(node, "ip link del slot");
  using tap = openLooseTap(node, "slot");
  const second = await attach("second", "slot");
  await node.cocoonNet("vm", "detach", "first");
  await expect.poll(() => passes(tap, second.mac, second.ip)).toBe(true);
  expect(await passes(tap, first.mac, first.ip)).toBe(false);
});

// A veth that is made in a new namespace and then moved to the host has the same index each time.
test.each(["runs", "is busy", "is down"])(
  "a new link with the index of a deleted one is not that VM's, while the broker %s",
  async (state) => {
    const [port, name] = ["moved", state.replace(" ", "-")];
    const add = () => run(node, `ip link add ${port} index 9000 type veth peer name moved-peer`);
    await add();
    const first = await attach(`first-${name}`, port);
    if (state === "is busy") process.kill(node.broker.pid(), "SIGSTOP");
    if (state === "is down") await node.broker.kill();
    await run(node, `ip link del ${port}`);
    await add();
    if (state === "is busy") process.kill(node.broker.pid(), "SIGCONT");
    if (state === "is down") await node.broker.start();
    const second = await attach(`second-${name}`, port);
    expect(second.ip).not.toBe(first.ip);
    expect(await node.lease(first.ip)).toMatchObject({ vmState: "gone" });
    await node.cocoonNet("vm", "detach", `first-${name}`);
    expect(await run(node, `ip link show ${port}`)).toContain("master cni0");
    await run(node, `ip link del ${port}`);
    await add();
    expect(await attach(`second-${name}`, port)).toEqual(second);
    await run(node, `ip link del ${port}`);
  },
);

test("a veth's host end is a port too", async () => {
  await using net = await namespaces("jail");
  await run(node, `ip link add jail0 type veth peer name eth0 netns ${net.jail.name}`);
  const { mac, ip } = await attach("jail", "jail0");
  // The peer's own chatter, as of a bridge in a jail, is dropped without a report.
  await net.jail.exec(["ip", "link", "set", "eth0", "address", client(50), "up"]);
  await expect.poll(() => run(node, "bridge link show dev jail0")).toContain("forwarding");
  await using station = await openStation(net.jail, "eth0");
  await attach("jail", "jail0");
  const chatter = { IGMP: datagram(client(50), "0.0.0.0"), IPv6: ipv6(client(50), "::", udpTo(9)) };
  expect(await passing(node, station, chatter)).toEqual([]);
  expect((await node.status()).warnings.join()).not.toContain("jail0");
  await net.jail.exec(["ip", "link", "set", "eth0", "address", mac]);
  await net.jail.exec(["ip", "addr", "add", `${ip}/24`, "dev", "eth0"]);
  await net.jail.exec(ping(GATEWAY));
  expect(await isolatedPorts(node)).toContain("jail0");
});

test("a refused call changes nothing", async () => {
  await using net = await namespaces("pod");
  const { interfaces } = await addPod(node, { id: "pod", namespace: net.pod });
  const podPort = interfaces.find(({ name }) => name.startsWith("veth"))?.name ?? "";
  for (const name of ["free", "taken", "far"]) await addTap(name);
  for (const command of [
    "link add br9 type bridge",
    "link set far master br9",
    "tuntap add tun9 mode tun",
  ])
    await run(node, `ip ${command}`);
  const owner = await attach("owner", "taken");
  await node.vms.boot(client(30));
  await node.cocoonNet("reserve", "10.94.0.90", "--vm", "other");
  const state = async () => [
    (await node.leases()).map(({ ip, state, mac }) => [ip, state, mac]),
    await names(),
    await run(node, "ip -br link show master cni0"),
    await run(node, "ip -br link show free"),
  ];
  const before = await state();
  const refusals: [string, string, object, number, string][] = [
    ["vm", "nothing", {}, 400, "has no interface nothing"],
    ["vm", "a%20b", {}, 400, "not the name of a network interface"],
    ["vm", "tun9", {}, 400, "neither a tap nor a veth"],
    ["vm", "cni0", {}, 400, "neither a tap nor a veth"],
    ["vm", "eth0", {}, 400, "the node has an address on eth0"],
    ["vm", "far", {}, 400, "is a port of br9"],
    ["vm", "taken", {}, 409, "belongs to the VM"],
    ["vm", podPort, {}, 409, "belongs to container pod"],
    ["vm", node.vms.plug(client(30)).name, {}, 409, "already runs on the port"],
    ["vm", "free", { mac: owner.mac }, 409, "is in use on taken"],
    ["vm", "free", { mac: client(30) }, 409, "is in use on"],
    ["vm", "free", { mac: "ff:ff:ff:ff:ff:ff" }, 400, "unicast MAC"],
    ["vm", "free", { ip: owner.ip }, 409, "leased for another owner"],
    ["vm", "free", { ip: "10.94.0.90" }, 409, "reserved for another VM"],
    ["vm", "free", { ip: GATEWAY }, 409, "not in the pool"],
    ["vm", "free", { incoming: true }, 400, "needs the MAC"],
    ["vm", "free", { typo: 1 }, 400, "unknown key"],
    ["other", "free", { ip: "10.94.0.91" }, 409, "10.94.0.90 is reserved for it"],
    ["owner", "taken", { mac: client(31) }, 409, `already attached with ${owner.mac}`],
    ["owner", "taken", { ip: "10.94.0.91" }, 409, `already attached with ${owner.ip}`],
  ];
  for (const [name, port, body, status, message] of refusals)
    expect(await put(name, port, body), message).toMatchObject({
      status,
      body: { message: expect.stringContaining(message) as string },
    });
  expect(await state()).toEqual(before);
  expect(await attach("other", "free")).toMatchObject({ ip: "10.94.0.90" });
});

test("calls at the same time give a port to one VM, and a VM one lease", async () => {
  await addTap("race");
  const answers = await Promise.all(
    ["a", "b", "a", "b"].map((name) => put(`race-${name}`, "race")),
  );
  const granted = answers.filter(({ status }) => status === 200);
  expect(granted).toEqual([granted[0], granted[0]]);
});

test("an attached port outlasts the broker, the ruleset and a restored backup", async () => {
  using tap = openLooseTap(node, "kept");
  const kept = await attach("kept", "kept");
  const backup = join(node.folder, "backup");
  await node.cocoonNet("backup", backup);
  await node.broker.kill();
  await run(node, "nft flush ruleset bridge");
  await rm(join(node.paths.state, "ledger"), { recursive: true });
  await node.cocoonNet("restore", backup, "--yes");
  await node.broker.start();
  expect(await passes(tap, client(40), kept.ip)).toBe(false);
  expect(await passes(tap, kept.mac, kept.ip)).toBe(true);
  expect(await attach("kept", "kept")).toEqual(kept);
});

test("a full pool takes a deleted VM's address, and that VM's record ends", async () => {
  await using small = await startNode({ pool: { ...poolFile(), ips: ["10.94.0.2"] } });
  for (const name of ["old", "new"]) await addTap(name, small);
  const old = await attach("old", "old", {}, small);
  expect(await put("new", "new", {}, small)).toMatchObject({ status: 507 });
  expect(await names(small)).not.toContain("new");
  const problems = async () => JSON.stringify((await small.status()).problems);
  await expect.poll(problems).toContain("VM new on port new got no address");
  await run(small, "ip link del old");
  expect(await attach("new", "new", {}, small)).toMatchObject({ ip: old.ip });
  await expect.poll(() => names(small)).not.toContain("old");
  await expect.poll(problems).not.toContain("got no address");
});
