// Addresses that pods and VMs on the bridge have from elsewhere are never allocated.

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { client } from "#test/kit/client-packet.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import type { Node } from "#test/kit/node.ts";
import { GATEWAY, SUBNET, type ServingNode, ping, startNode } from "#test/kit/serving-node.ts";
import { openTap } from "#test/kit/tap.ts";
import { arpRequest } from "./ethernet.ts";
import { addPod, addressOf } from "./runtime.ts";
import { received, run } from "./vm-frames.ts";

const at = (host: number) => `10.94.0.${host}`;

/** Calls the bridge plugin as flannel's plugin does. */
async function flannel(node: Node, command: string, id: string, pod: NetworkNamespace) {
  const ipam = { type: "host-local", dataDir: join(node.folder, "host-local"), subnet: SUBNET };
  const conf = { name: "cbr0", cniVersion: "0.3.1", type: "bridge", isGateway: true, ipam };
  const env = {
    CNI_COMMAND: command,
    CNI_CONTAINERID: id,
    CNI_NETNS: pod.path,
    CNI_IFNAME: "eth0",
    CNI_PATH: node.paths.plugins,
  };
  const input = JSON.stringify({ ...conf, hairpinMode: true });
  const output = await node.namespace.attempt([join(node.paths.plugins, "bridge")], { env, input });
  expect(output.code, output.stdout).toBe(0);
}

const problemOf = async (node: ServingNode, code: string) =>
  (await node.status()).problems?.find((problem) => problem.code === code);

test("the pods of another allocator keep their addresses, whenever they started, and return them", async () => {
  await using net = await namespaces("early", "late", "ours", "next", "twice");
  await using node = await startNode({
    async prepare(idle) {
      await flannel(idle, "ADD", "early", net.early);
      await net.early.exec(ping(GATEWAY));
    },
  });
  const found = { state: "leased", ownerParts: { kind: "found", evidence: "namespace" } };
  expect(await node.lease(at(2))).toMatchObject(found);

  await run({ namespace: net.late }, "sysctl -qw net.ipv4.conf.all.arp_ignore=8");
  await flannel(node, "ADD", "late", net.late);
  expect(addressOf(await addPod(node, { id: "ours", namespace: net.ours }))).toBe(at(4));
  await expect.poll(() => node.lease(at(3))).toMatchObject(found);
  expect(await node.routeOf(at(3))).toContain("dev cni0");

  await run({ namespace: net.early }, `ip addr add ${at(5)}/24 dev eth0`);
  await run({ namespace: net.ours }, `ip addr add ${at(6)}/32 dev lo`);
  expect(await node.vms.boot(client(1))).toBe(at(7));
  expect(await problemOf(node, "duplicate-address")).toBeUndefined();
  expect(addressOf(await addPod(node, { id: "next", namespace: net.next }))).toBe(at(8));

  // host-local does not know our leases, and gives the fourth address again.
  await flannel(node, "ADD", "twice", net.twice);
  await expect
    .poll(() => problemOf(node, "duplicate-address"))
    .toMatchObject({ severity: "problem", what: `Several ports use ${at(4)}` });
  await flannel(node, "DEL", "twice", net.twice);
  await expect.poll(() => problemOf(node, "duplicate-address")).toBeUndefined();

  await flannel(node, "DEL", "early", net.early);
  await expect.poll(async () => (await node.lease(at(2)))?.state).toBe("cooling");
  expect(await node.lease(at(3))).toMatchObject(found);
});

test("a silent VM keeps its static address, and one that answers for every address keeps few", async () => {
  await using node = await startNode();
  using quiet = openTap(node);
  using greedy = openTap(node);
  const answerArp = () =>
    [quiet, greedy].forEach((tap, vm) => {
      for (const frame of received(tap)) {
        const wanted = frame.subarray(38, 42).join(".");
        if (frame.readUInt16BE(12) !== 0x806 || (tap === quiet && wanted !== at(2))) continue;
        if (tap === greedy && wanted === at(2)) continue;
        const reply = arpRequest({ from: client(vm + 1), ip: ip(wanted), target: ip(GATEWAY) });
        reply.writeUInt16BE(2, 20);
        for (const offset of [0, 32]) frame.copy(reply, offset, 6, 12);
        tap.send(reply);
      }
    });
  using undo = new DisposableStack();
  undo.adopt(setInterval(answerArp, 2), clearInterval);
  await expect.poll(() => node.broker.logs()).toContain(`port ${greedy.name} answers ARP for many`);
  expect(await node.vms.boot(client(9))).toBe(at(2 + 1 + 32));
});

test("status names a network that allocates on our bridge, and flannel's link stops nothing", async () => {
  await using node = await startNode({
    adopt: [],
    async prepare(idle) {
      await run(idle, "ip link add flannel.1 up type veth peer name other");
      await run(idle, `ip addr add ${at(0)}/32 dev flannel.1`);
    },
  });
  const file = join(node.paths.conflists, "10-flannel.conflist");
  const plugins = [{ type: "flannel", delegate: { hairpinMode: true } }, { type: "portmap" }];
  await writeFile(file, JSON.stringify({ name: "cbr0", cniVersion: "0.3.1", plugins }));
  await expect
    .poll(() => problemOf(node, "other-allocator"))
    .toMatchObject({ severity: "problem", why: expect.stringContaining(file) });
  await rm(file);
  await expect.poll(() => problemOf(node, "other-allocator")).toBeUndefined();
});
