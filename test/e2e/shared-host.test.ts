// What a broker shares with the rest of its host: the conntrack table, ports of other sizes, and the firewall's names.

import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { insertFlows, listFlows } from "#test/kit/conntrack.ts";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { layOutNode } from "#test/kit/node.ts";
import { MTU, idleNode, poolFile, startNode } from "#test/kit/serving-node.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { bindGuest } from "./dhcp-clients.ts";
import { addPod, addressOf, callNetwork } from "./runtime.ts";

test("a pod and a VM that take over one address find no flows of its last holder", async () => {
  const ip = "10.94.0.7";
  await using node = await startNode({ pool: { ...poolFile(), ips: [ip] } });
  await using net = await namespaces("pod");
  const inNode = <Result>(action: () => Result): Result => {
    using _inside = enterNamespace(node.namespace.path);
    return action();
  };
  const addFlow = () =>
    inNode(() =>
      insertFlows(
        `-p udp -s 192.0.2.1 -d 192.0.2.2 --sport 5000 --dport 80 -r ${ip} -q 192.0.2.1 --reply-port-src 80 --reply-port-dst 5000`,
      ),
    );
  const flows = () => inNode(listFlows).filter((line) => line.includes("sport=5000"));
  const release = () =>
    node.vms.send({ type: "release", mac: mac(1), ciaddr: ip, serverId: "10.94.0.1" });
  // The API shows a release before its commit. The route goes after the commit.
  const released = () =>
    waitFor(async () => (await node.routeOf(ip)) === "", { what: "the release" });

  await node.vms.boot(mac(1));
  addFlow();
  await release();
  await released();
  await node.vms.boot(mac(1));
  expect(flows()).toHaveLength(1);

  await release();
  await released();
  await node.broker.kill();
  await node.broker.start();
  const pod = { id: "pod", namespace: net.pod };
  expect(addressOf(await addPod(node, pod))).toBe(ip);
  expect(flows()).toEqual([]);

  addFlow();
  await callNetwork(node, "DEL", pod);
  expect(await node.vms.boot(mac(2))).toBe(ip);
  expect(flows()).toEqual([]);
});

test("a VM is told the smaller MTU of its port and the bridge", async () => {
  await using node = await startNode();
  for (const [index, port] of [1_300, 9_000].entries()) {
    const guest = await node.plugGuest(`vm${index}`, mac(index + 1));
    await node.namespace.exec(["ip", "link", "set", `guest${index + 1}`, "mtu", String(port)]);
    await using client = await bindGuest("udhcpc", guest, node.folder);
    await client.address();
    expect(await guest.namespace.exec(["ip", "link", "show", "eth0"])).toContain(
      `mtu ${Math.min(port, MTU)}`,
    );
  }
});

test("a second broker on another bridge is refused before it changes the host", async () => {
  await using node = await startNode();
  await using folder = await temporaryFolder();
  const second = await layOutNode({
    namespace: node.namespace,
    folder: folder.path,
    bridge: "cni1",
  });
  await second.cocoonNet("adopt", "--platform", "local", "--subnet", "10.95.0.0/24");
  const refused = await second.tryCocoonNet("daemon");
  expect(refused.code).toBe((await node.tryCocoonNet("daemon")).code);
  expect(refused.stderr).toContain(
    `another broker (process ${node.broker.pid()}, bridge cni0, state folder ${node.paths.state})`,
  );
  expect(await node.namespace.exec(["ip", "link"])).not.toContain("cni1");

  await node.broker.kill();
  await using _successor = await startBroker({ ...second, flags: [] });
  expect(await node.namespace.exec(["ip", "link"])).toContain("cni1");
});

test("an unprivileged process that has the lock's name does not stop the broker", async () => {
  await using idle = await idleNode();
  const script = `process.setuid(65534); net.createServer().listen("\\0cocoon-net/broker", () => console.log("up"))`;
  await using other = idle.node.namespace.spawn([process.execPath, "-e", script]);
  await waitFor(() => other.stdout().includes("up"), { what: "the other process" });
  await using broker = await startBroker({ ...idle.node, flags: [] });
  expect(JSON.stringify((await broker.ask("GET", "/v1/status")).body)).toContain(
    "A second broker on this host would not be refused",
  );
});

test("the gauge of secondary NICs counts those that are missing", async () => {
  await using node = await startNode({
    pool: { ...poolFile(), secondaryNICs: ["eth1", "eth2"] },
    prepare: async ({ namespace }) =>
      void (await namespace.exec("ip link add eth1 type veth peer name up1".split(" "))),
  });
  const text = (await node.broker.ask("GET", "/metrics")).body;
  expect(text).toContain('cocoon_net_secondary_nics{state="expected"} 2');
  expect(text).toContain('cocoon_net_secondary_nics{state="present"} 1');
});
