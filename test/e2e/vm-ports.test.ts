// Life cycles of VMs on taps, with default settings: who is served, who is stopped, and what is reported.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { client, clientPacket } from "#test/kit/client-packet.ts";
import { replyIn, requestFrame } from "#test/kit/dhcp-wire.ts";
import { GATEWAY, startNode } from "#test/kit/serving-node.ts";
import { openTap } from "#test/kit/tap.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { BROADCAST_MAC, arpRequest, ethernet } from "./ethernet.ts";
import { datagram, inSet, isolatedPorts, passes, received, reported, run } from "./vm-frames.ts";

const [A, B, C, D, E] = [client(1), client(2), client(3), client(4), client(5)];
const FREE = "10.94.0.200";

test("VMs swap persistent taps and keep their addresses; a new VM on a used tap gets its own", async () => {
  await using node = await startNode();
  const { vms } = node;
  for (const tap of ["one", "two"]) await run(node, `ip tuntap add ${tap} mode tap`);
  vms.plug(A, "one");
  vms.plug(B, "two");
  const [a, b] = [await vms.boot(A), await vms.boot(B)];
  for (const mac of [A, B]) vms.unplug(mac);
  vms.plug(A, "two");
  vms.plug(B, "one");
  expect([await vms.boot(A), await vms.boot(B)]).toEqual([a, b]);
  vms.unplug(A);
  const tap = vms.plug(C, "two");
  const c = await vms.boot(C);
  expect([a, b]).not.toContain(c);
  expect([await passes(node, tap, C, c), await passes(node, tap, A, a)]).toEqual([true, false]);

  // Restored from a snapshot, a VM goes on without DHCP.
  expect(await passes(node, vms.plug(A, "three"), A, a)).toBe(true);
  await inSet(node, "addresses", `"three" . ${A} . ${a}`);
});

test("a running VM can add a MAC, also after a reboot of the host, but cannot take a stopped VM's", async () => {
  await using node = await startNode();
  const { vms } = node;
  await vms.boot(A);
  const tap = vms.plug(B, vms.plug(A).name);
  const [b, c] = [await vms.boot(B), await vms.boot(C)];
  expect(await passes(node, tap, B, b)).toBe(true);
  await node.broker.stop();
  for (const mac of [A, C]) vms.unplug(mac);
  await run(node, "nft flush ruleset bridge");
  await node.broker.start();
  await vms.boot(A);
  for (const mac of [B, C]) vms.plug(mac, vms.plug(A).name);
  expect(await vms.boot(B)).toBe(b);

  await node.broker.kill();
  await node.broker.start();
  await vms.send({ type: "release", mac: C, ciaddr: c, serverId: GATEWAY }, c);
  const asked = await vms.send({ type: "discover", mac: C });
  await reported(node, `${C} has the address of an absent VM`);
  expect(await vms.heard(asked)).toEqual([]);
  expect(await node.lease(c)).toMatchObject({ state: "leased", mac: C });
});

test("a VM with two MACs resumes on another tap, whichever MAC sends first", async () => {
  await using node = await startNode();
  const { vms } = node;
  vms.plug(B, vms.plug(A).name);
  const [a, b] = [await vms.boot(A), await vms.boot(B)];
  vms.unplug(A);
  const tap = vms.plug(A, vms.plug(B).name);
  expect(await vms.boot(B)).toBe(b);
  expect(await vms.boot(A)).toBe(a);
  expect([await passes(node, tap, A, a), await passes(node, tap, B, b)]).toEqual([true, true]);
});

test("a full pool reuses the lease of a deleted VM, across a restart, and blocks that VM", async () => {
  await using node = await startNode({ adopt: ["--pool-size", "3"] });
  const { vms } = node;
  await run(node, "ip tuntap add kept mode tap");
  vms.plug(A, "kept");
  const [, b] = [await vms.boot(A), await vms.boot(B), await vms.boot(C)];
  for (const mac of [A, B]) vms.unplug(mac);
  await node.broker.kill();
  await node.broker.start();
  vms.plug(E, vms.plug(C).name);
  const additional = await vms.send({ type: "discover", mac: E });
  expect(await vms.boot(D)).toBe(b);
  expect(await vms.heard(additional)).toEqual([]);
  await node.broker.kill();
  await node.broker.start();
  await inSet(node, "blocked", `${B} . ${b}`);
  expect(await passes(node, vms.plug(B), B, b)).toBe(false);
  expect(await vms.ask({ type: "request", mac: B, ciaddr: b }, b)).toMatchObject({ type: "nak" });
});

test("a restored VM with an unknown lease finds the gateway and renews", async () => {
  await using node = await startNode();
  using tap = openTap(node);
  await inSet(node, "guarded", tap.name);
  tap.send(arpRequest({ from: A, ip: ip(FREE), target: ip(GATEWAY) }));
  const reply = await waitFor(
    () => received(tap).find((frame) => frame.readUInt16BE(12) === 0x806),
    { what: "the ARP reply" },
  );
  expect(await run(node, `ip neigh show ${FREE}`)).toBe("");
  const renewal = requestFrame(
    A,
    clientPacket({ type: "request", mac: A, ciaddr: FREE }),
    FREE,
    GATEWAY,
  );
  reply.copy(renewal, 0, 22, 28);
  tap.send(renewal);
  const answer = await waitFor(() => received(tap).map(replyIn).find(Boolean), {
    what: "the answer",
  });
  // Only an ACK has yiaddr.
  expect(answer.subarray(16, 20).join(".")).toBe(FREE);
  expect(await passes(node, tap, A, FREE)).toBe(true);
  expect((await node.status()).warnings.join()).not.toContain(tap.name);
});

test("a restored VM whose address is taken gets a NAK, also on a socket that is bound to that address", async () => {
  await using node = await startNode();
  const a = await node.vms.boot(A);
  using tap = openTap(node);
  tap.send(requestFrame(B, clientPacket({ type: "request", mac: B, ciaddr: a }), a));
  const destinations: string[] = [];
  await expect
    .poll(() => {
      for (const frame of received(tap).filter(replyIn))
        destinations.push(frame.subarray(30, 34).join("."));
      return destinations;
    })
    .toEqual(["255.255.255.255", a]);
  expect(await node.lease(a)).toMatchObject({ state: "leased", mac: A });
});

test("a VM that answers for its second interface on its first is reported with the remedy", async () => {
  await using node = await startNode();
  const [, b] = [await node.vms.boot(A), await node.vms.boot(B)];
  expect(await passes(node, node.vms.plug(A), A, b)).toBe(false);
  await reported(node, `sends from ${b}, which is leased to ${B}`);
  await expect
    .poll(() => node.cocoonNet("events"))
    .toMatch(new RegExp(`vm set vm-\\w+ --mac ${B},${A}`));
});

test("with learning off, no VM reads or forges another's traffic, and a port takes 32 addresses", async () => {
  await using node = await startNode();
  const { vms } = node;
  const [one, two] = [vms.plug(A), vms.plug(B)];
  for (const { name } of [one, two]) await run(node, `bridge link set dev ${name} learning off`);
  const [a] = [await vms.boot(A), await vms.boot(B)];
  expect(await passes(node, two, A, a)).toBe(false);
  // The broker made this entry. Without it the bridge floods.
  await run(node, `bridge fdb del ${A} dev ${one.name} master`);
  const delivered = async ({ name }: typeof one) =>
    Number(await run(node, `cat /sys/class/net/${name}/statistics/tx_bytes`));
  await node.namespace.attempt(["ping", "-c", "1", "-s", "30000", "-W", "0.01", a]);
  await vms.boot(B);
  expect(await delivered(one)).toBeGreaterThan(30_000);
  expect(await delivered(two)).toBeLessThan(30_000);
  const more = Array.from({ length: 40 }, (_, number) => client(100 + number));
  for (const mac of more) two.send(requestFrame(mac, clientPacket({ mac })));
  await reported(node, `${more.at(-1)} asks for one more`);
  expect((await node.status()).pool).toMatchObject({ leased: 2, offered: 31 });
});

test("status, doctor and events name the port, the reason and the remedy", async () => {
  await using node = await startNode();
  const tap = node.vms.plug(A, "first");
  const a = await node.vms.boot(A);
  using clone = openTap(node, "clone");
  clone.send(requestFrame(A, clientPacket({ mac: A })));
  tap.send(datagram(A, FREE));
  tap.send(
    ethernet(
      BROADCAST_MAC,
      A,
      0x8100,
      Buffer.concat([Buffer.of(0, 100), datagram(A, a).subarray(12)]),
    ),
  );
  await reported(node, "VLAN");
  await run(node, "ip link set first nomaster");
  const remedy = "ip link set first master cni0";
  await reported(node, remedy);
  for (const command of ["status", "doctor", "events"]) {
    const said = (await node.cocoonNet(command).catch((error: Error) => error.message)).replaceAll(
      /\s+/g,
      " ",
    );
    for (const text of [
      "clone",
      "is in use on port first",
      "give each VM its own MAC",
      `sends from ${FREE}`,
      "VLAN 100",
      remedy,
    ])
      expect(said, command).toContain(text);
  }
  await run(node, remedy);
  await waitFor(async () => (await isolatedPorts(node)).includes("first"), {
    what: "the port to be isolated again",
  });
  expect(await passes(node, tap, A, a)).toBe(true);
  expect((await node.status()).warnings.join()).not.toContain(remedy);
});

test("the ports of another bridge are left alone", async () => {
  await using node = await startNode();
  await node.vms.boot(A);
  await run(node, "ip link add other up type bridge");
  using tap = openTap({ ...node, bridge: "other" }, "foreign");
  await inSet(node, "elsewhere", "foreign");
  expect(await passes(node, tap, A, FREE)).toBe(true);
  expect(await isolatedPorts(node)).not.toContain("foreign");
});
