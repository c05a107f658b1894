// Holders on the bridge that the broker could miss: after a restart, beside a leased VM, and without the kernel's notifications.

import { expect, test } from "vitest";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { addPod, addressOf } from "./runtime.ts";
import { run } from "./vm-frames.ts";

const at = (host: number) => `10.94.0.${host}`;

async function plug(node: ServingNode, namespace: NetworkNamespace, bridge: string) {
  await run(
    node,
    `ip link add other up master ${bridge} type veth peer name eth0 netns ${namespace.path}`,
  );
  await run({ namespace }, "ip link set eth0 up");
}

/** Behind a second bridge, only ARP finds a holder. */
async function plugNested(node: ServingNode, namespace: NetworkNamespace) {
  await run(node, "ip link add nested up type bridge");
  await plug(node, namespace, "nested");
  await run(node, "ip link add outer up master cni0 type veth peer name inner");
  await run(node, "ip link set inner up master nested");
}

test("a holder that only ARP finds keeps its address from the first ADD after a restart", async () => {
  await using net = await namespaces("holder", "pod");
  await using node = await startNode();
  await node.broker.stop();
  await plugNested(node, net.holder);
  await run({ namespace: net.holder }, `ip addr add ${at(2)}/24 dev eth0`);
  const adding = addPod(node, { id: "pod", namespace: net.pod, ipam: { waitSeconds: 120 } });
  await node.broker.start();
  expect(addressOf(await adding)).toBe(at(3));
});

test("a lease behind a second bridge does not hide a silent holder there", async () => {
  await using net = await namespaces("holder", "pod");
  await using node = await startNode();
  await plugNested(node, net.holder);
  await using vms = openVms({ ...node, bridge: "nested" });
  expect(await vms.boot(client(1))).toBe(at(2));
  await run({ namespace: net.holder }, `ip addr add ${at(3)}/24 dev eth0`);
  await node.broker.stop();
  await node.broker.start();
  expect(addressOf(await addPod(node, { id: "pod", namespace: net.pod }))).toBe(at(4));
});

test("without CAP_NET_BROADCAST, an address that a namespace got just before a DISCOVER is kept", async () => {
  await using net = await namespaces("holder");
  const command = ["setpriv", "--bounding-set", "-net_broadcast", COCOON_NET, "daemon"];
  await using node = await startNode({ command });
  expect(node.broker.logs()).toContain("without CAP_NET_BROADCAST");
  await plug(node, net.holder, "cni0");
  expect(await node.vms.boot(client(1))).toBe(at(2));
  await run({ namespace: net.holder }, `ip addr add ${at(3)}/24 dev eth0`);
  expect(await node.vms.boot(client(2))).toBe(at(4));
});
