// A VM's first packets pass: those of a static VM, and those that cross another bridge before ours.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { client } from "#test/kit/client-packet.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { GATEWAY, type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { type Tap, openTap } from "#test/kit/tap.ts";
import { arpRequest, udp } from "./ethernet.ts";
import { inSet, received, run } from "./vm-frames.ts";

/** Counts the test's datagrams that reach the node from the address. */
async function countFrom(node: ServingNode, source: string) {
  const rule = `ip saddr ${source} udp dport 9999 counter`;
  await node.namespace.exec([
    "nft",
    `table bridge probe { chain seen { type filter hook input priority 0; ${rule}; }; }`,
  ]);
  return async () =>
    Number(/packets (\d+)/.exec(await run(node, "nft list table bridge probe"))?.[1]);
}

/** Asks for the gateway once, and sends a datagram through it as soon as the answer is there. */
async function resolveAndSend(tap: Tap, mac: string, source: string) {
  tap.send(arpRequest({ from: mac, ip: ip(source), target: ip(GATEWAY) }));
  const isReply = (frame: Buffer) => frame.readUInt16BE(12) === 0x0806 && frame[21] === 2;
  const deadline = performance.now() + 60_000;
  let reply: Buffer | undefined;
  while ((reply = received(tap).find(isReply)) === undefined) {
    expect(performance.now(), "the gateway's answer").toBeLessThan(deadline);
    await new Promise(setImmediate);
  }
  tap.send(
    udp({
      to: reply.toString("hex", 22, 28).replaceAll(/..\B/g, "$&:"),
      from: mac,
      source: ip(source),
      destination: ip("203.0.113.9"),
      ports: [9999, 9999],
      payload: Buffer.alloc(8),
    }),
  );
}

test("a static VM's first packet passes once the gateway has answered ARP", async () => {
  await using node = await startNode();
  await node.cocoonNet("reserve", "10.94.0.50", "--mac", client(1));
  using tap = openTap(node, "static");
  await inSet(node, "guarded", "static");
  const count = await countFrom(node, "10.94.0.50");
  await resolveAndSend(tap, client(1), "10.94.0.50");
  expect(await count()).toBe(1);
});

test("a frame is not masqueraded on a firewall bridge in front of ours", async () => {
  await using node = await startNode({ adopt: ["--manage-iptables"] });
  const nat = () => run(node, "iptables -t nat -S COCOON-NET-POSTROUTING");
  expect(await nat()).not.toContain("physdev");
  await run(node, "sysctl -qw net.bridge.bridge-nf-call-iptables=1");
  await run(node, "iptables -t raw -I PREROUTING -i fwbr+ -j CT --zone 1");
  await run(node, "ip link add fwbr1 up type bridge");
  await run(node, "ip link add fwpr1 up master cni0 type veth peer name fwln1");
  await run(node, "ip link set fwln1 up master fwbr1");
  await node.cocoonNet("reserve", "10.94.0.50", "--mac", client(1));
  await expect.poll(nat).toContain("physdev");
  await using vms = openVms({ ...node, bridge: "fwbr1" });
  expect(await vms.boot(client(1))).toBe("10.94.0.50");
  using tap = openTap({ ...node, bridge: "fwbr1" }, "behind");
  const count = await countFrom(node, "10.94.0.50");
  await resolveAndSend(tap, client(1), "10.94.0.50");
  expect(await count()).toBe(1);
});
