// The first start on a bridge that another DHCP server or network already uses.

import { expect, test } from "vitest";
import { startBroker } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import { GATEWAY, idleNode, ping, startNode } from "#test/kit/serving-node.ts";
import { openTap } from "#test/kit/tap.ts";
import { ip } from "#core/address/address.ts";
import { bindGuest } from "./dhcp-clients.ts";
import { arpRequest } from "./ethernet.ts";
import { passes, received, run } from "./vm-frames.ts";

const at = (host: number) => `10.94.0.${host}`;

test("running VMs keep their addresses, within their ports' limits; only the first start asks", async () => {
  const many = Array.from({ length: 40 }, (_, number) => at(100 + number));
  const addresses = [[at(2)], [at(3)], [at(3)], many];
  const taps: ReturnType<typeof openTap>[] = [];
  const answerArp = () =>
    taps.forEach((tap, vm) => {
      for (const frame of received(tap)) {
        const wanted = frame.subarray(38, 42).join(".");
        if (frame.readUInt16BE(12) !== 0x806 || !addresses[vm]?.includes(wanted)) continue;
        const reply = arpRequest({ from: client(vm + 1), ip: ip(wanted), target: ip(GATEWAY) });
        reply.writeUInt16BE(2, 20);
        for (const offset of [0, 32]) frame.copy(reply, offset, 6, 12);
        tap.send(reply);
      }
    });
  await using node = await startNode({
    async prepare(idle, undo) {
      await run(idle, "ip link add cni0 up type bridge");
      await run(idle, `ip addr add ${GATEWAY}/24 dev cni0`);
      for (const _ of addresses) taps.push(undo.use(openTap(idle)));
      undo.adopt(setInterval(answerArp, 2), clearInterval);
    },
  });
  expect(await node.lease(at(2))).toMatchObject({ state: "leased", mac: client(1) });
  expect(await passes(node, taps[0]!, client(1), at(2))).toBe(true);
  expect(await node.lease(at(3))).toMatchObject({ state: "quarantined" });
  expect((await node.leases()).filter((lease) => many.includes(lease.ip))).toHaveLength(32);
  expect(addresses.flat()).not.toContain(await node.vms.boot(client(9)));

  addresses[0]?.push(at(50));
  await node.broker.kill();
  await node.broker.start();
  expect(await node.lease(at(50))).toBeUndefined();
  expect(node.broker.logs().match(/asking by ARP/g)).toHaveLength(1);
});

test("a start beside the old DHCP server guards no port, and the next start still asks by ARP", async () => {
  await using idle = await idleNode();
  await using net = await namespaces("vm");
  const { node } = idle;
  await run(node, "ip link add cni0 up type bridge");
  await run(node, `ip addr add ${GATEWAY}/24 dev cni0`);
  {
    const listen =
      'require("node:dgram").createSocket("udp4").bind(67, () => console.log("ready"))';
    await using old = node.namespace.spawn([process.execPath, "-e", listen]);
    await expect.poll(() => old.stdout()).toContain("ready");
    await expect(startBroker(node)).rejects.toThrow("another DHCP server");
  }
  expect(await run(node, "nft list tables bridge")).toBe("");
  await joinByVeth(
    { namespace: node.namespace, link: "vm0", bridge: "cni0" },
    { namespace: net.vm, link: "eth0", mac: client(1) },
  );
  await run({ namespace: net.vm }, `ip addr add ${at(2)}/24 dev eth0`);
  await net.vm.exec(ping(GATEWAY));
  await using broker = await startBroker(node);
  expect((await broker.ask("GET", "/v1/leases")).body).toMatchObject({
    leases: [{ ip: at(2), mac: client(1) }],
  });
});

test("a running pod of the earlier network stays a pod", async () => {
  await using net = await namespaces("pod");
  await using node = await startNode({
    async prepare(idle, undo) {
      await run(idle, "ip link add cni0 up type bridge");
      await run(idle, `ip addr add ${GATEWAY}/24 dev cni0`);
      await joinByVeth(
        { namespace: idle.namespace, link: "veth0123abcd", bridge: "cni0" },
        { namespace: net.pod, link: "eth0", mac: client(1) },
      );
      await run({ namespace: net.pod }, `ip addr add ${at(2)}/24 dev eth0`);
      undo.use(net.pod.spawn(["sleep", "infinity"]));
      await net.pod.exec(ping(GATEWAY));
      await run(idle, "ip neigh flush dev cni0");
    },
    daemon: ["--drop-node-access"],
  });
  expect(await node.lease(at(2))).toMatchObject({ ownerParts: { kind: "found" }, mac: client(1) });
  expect(await run(node, "nft list set inet cocoon-net-guests pods")).toContain(at(2));
  expect(await run(node, "ip -d link show veth0123abcd")).toContain("isolated off");
  await net.pod.exec(ping(GATEWAY));
});

test("another network on the bridge keeps its gateway and its traffic", async () => {
  await using net = await namespaces("other");
  await using node = await startNode({
    async prepare(idle) {
      await run(idle, "ip link add cni0 up type bridge");
      for (const address of ["10.22.0.1/16", `${GATEWAY}/24`])
        await run(idle, `ip addr add ${address} dev cni0`);
    },
  });
  await joinByVeth(
    { namespace: node.namespace, link: "veth0", bridge: "cni0" },
    { namespace: net.other, link: "eth0" },
  );
  await run({ namespace: net.other }, "ip addr add 10.22.0.2/16 dev eth0");
  await using dhcp = await bindGuest(
    "udhcpc",
    await node.plugGuest("guest", client(1)),
    node.folder,
  );
  await node.namespace.exec(ping(await dhcp.address()));
  await net.other.exec(ping("10.22.0.1"));
  await node.broker.stop();
  await node.cocoonNet("teardown", "--yes");
  await net.other.exec(ping("10.22.0.1"));
});
