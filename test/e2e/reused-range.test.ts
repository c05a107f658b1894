// Kubernetes gives a deleted Node's range to a new Node, while the old machine still runs on the same link.

import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  type NetworkNamespace,
  addBridge,
  addRouter,
  joinByVeth,
  namespaces,
} from "#test/kit/namespaces.ts";
import { openNodePod } from "#test/kit/node-pod.ts";
import { layOutNode } from "#test/kit/node.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const RANGE = "10.88.1.0/24";
const ip = (namespace: NetworkNamespace, words: string) =>
  namespace.exec(["ip", ...words.split(" ")]);

async function plug(machine: NetworkNamespace, lan: NetworkNamespace, link: string, host: number) {
  await joinByVeth(
    { namespace: machine, link, mac: `02:00:00:00:00:${host}` },
    { namespace: lan, link: `port${host}`, bridge: "lan" },
  );
  await ip(machine, `address add 192.0.2.${host}/24 dev ${link}`);
}

async function machineOn(
  lan: NetworkNamespace,
  namespace: NetworkNamespace,
  folder: string,
  host: number,
) {
  const name = `node-${host}`;
  await plug(namespace, lan, "eth0", host);
  await ip(namespace, "route add default via 192.0.2.1");
  const node = await layOutNode({ namespace, folder: join(folder, name) });
  const pod = await openNodePod(node, name);
  const addresses = [{ type: "InternalIP", address: `192.0.2.${host}` }];
  const register = () =>
    pod.setNodes([{ metadata: { name }, spec: { podCIDR: RANGE }, status: { addresses } }]);
  await register();
  return {
    ...pod,
    node,
    register,
    status: async () => (await node.tryCocoonNet("status")).stdout.replaceAll(/\s+/g, " "),
    conflists: () => readdir(node.paths.conflists),
    add: async (id: string) => (await callPlugin(node, lan.path, { verb: "ADD", id })).stdout,
  };
}

test("the new node waits for the old machine, which stops although it cannot read its Node", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("lan", "old", "new");
  await addRouter(net.lan, "lan", "192.0.2.1/24");
  const old = await machineOn(net.lan, net.old, folder.path, 11);
  await using oldBroker = old.start();
  await expect.poll(old.conflists).toContain("29-cocoon-net.conflist");
  await old.setNodes(undefined);
  await expect.poll(() => oldBroker.stderr()).toContain("HTTP status 503");
  expect(await old.add("first")).toContain("10.88.1.2/24");

  const joiner = await machineOn(net.lan, net.new, folder.path, 12);
  // Its own second interface answers too.
  await plug(net.new, net.lan, "eth1", 13);
  await using newBroker = joiner.start();
  await expect.poll(() => newBroker.stderr()).toContain('"serving"');
  expect(await joiner.add("second")).toContain(`02:00:00:00:00:11 also uses ${RANGE}`);
  expect(await joiner.conflists()).not.toContain("29-cocoon-net.conflist");
  await expect.poll(old.status).toMatch(/renews no leases.*02:00:00:00:00:1[23] also uses/);
  expect(await old.add("third")).toContain("allocates no addresses");

  await ip(net.old, "link set eth0 down");
  await expect.poll(joiner.conflists).toContain("29-cocoon-net.conflist");
  expect(await joiner.add("fourth")).toContain("10.88.1.2/24");
});

test("range-check=false serves beside another cluster that has the same range", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("lan", "node");
  await addRouter(net.lan, "lan", "192.0.2.1/24");
  await addBridge(net.lan, "cni0", "10.88.1.1/24");
  const node = await machineOn(net.lan, net.node, folder.path, 11);
  await using _broker = node.start({ COCOON_NET_RANGE_CHECK: "false" });
  await expect.poll(node.conflists).toContain("29-cocoon-net.conflist");
  expect(await node.add("first")).toContain("10.88.1.2/24");
});

test("a deleted Node answers no VM, also after a restart without the API server", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("lan", "node", "vm");
  await addRouter(net.lan, "lan", "192.0.2.1/24");
  const machine = await machineOn(net.lan, net.node, folder.path, 11);
  const ask = async (tries: number) =>
    (await net.vm.attempt(["busybox", "udhcpc", "-fnq", "-T1", `-t${tries}`, "-s/bin/true"]))
      .stderr;
  {
    await using _broker = machine.start();
    await expect.poll(machine.conflists).toContain("29-cocoon-net.conflist");
    await joinByVeth(
      { namespace: net.node, link: "vm0", bridge: "cni0" },
      { namespace: net.vm, link: "eth0" },
    );
    expect(await ask(100)).toContain("lease of 10.88.1.2 obtained");
    await machine.setNodes([]);
    const record = join(machine.node.paths.state, "kubernetes.json");
    await expect.poll(() => readFile(record, "utf8")).toContain('"lost":true');
    expect(await ask(1)).toContain("no lease");
  }
  await machine.setNodes(undefined);
  await using broker = machine.start();
  await expect.poll(() => broker.stderr()).toContain('"serving"');
  expect(await ask(1)).toContain("no lease");

  await machine.register();
  expect(await ask(100)).toContain("lease of 10.88.1.2 obtained");
});

test("a node adds no block that Kubernetes does not know", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("lan", "node");
  await addRouter(net.lan, "lan", "192.0.2.1/24");
  const machine = await machineOn(net.lan, net.node, folder.path, 11);
  await using _broker = machine.start();
  await expect.poll(machine.conflists).toContain("29-cocoon-net.conflist");
  const added = await machine.node.tryCocoonNet("pool", "add", "10.88.2.0/24");
  expect(added.stderr).toContain("this node's pool is its podCIDR");
});
