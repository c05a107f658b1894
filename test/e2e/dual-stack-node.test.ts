// A Kubernetes node takes its Node's IPv6 podCIDR: by itself if it is new, and with a setting if it was upgraded.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { openNodePod } from "#test/kit/node-pod.ts";
import { NODE_IP, joinUplink, layOutNode } from "#test/kit/node.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { callBridge, reaches } from "./ipv6-pods.ts";
import { connect } from "./ipv6-uplink.ts";

const [RANGE, RANGE6, PEER_RANGE6] = ["10.88.1.0/24", "fd00:88:0:1::/64", "fd00:88:0:2::/64"];

const nodeOf = (name: string, podCIDRs: string[], ...addresses: string[]) => ({
  metadata: { name },
  spec: { podCIDR: podCIDRs[0], podCIDRs },
  status: { addresses: addresses.map((address) => ({ type: "InternalIP", address })) },
});

async function machine() {
  const undo = new AsyncDisposableStack();
  onTestFinished(() => undo.disposeAsync());
  const { path: folder } = undo.use(await temporaryFolder());
  const net = undo.use(await namespaces("node", "uplink"));
  await joinUplink(net.node, net.uplink);
  await net.node.exec("ip address add 2001:db8::11/64 dev eth0 nodad".split(" "));
  const node = await layOutNode({ namespace: net.node, folder });
  const pod = await openNodePod(node, "own");
  const peer = nodeOf("peer", ["10.88.2.0/24", PEER_RANGE6], "192.0.2.12", "2001:db8::12");
  let pods = 0;
  return {
    node,
    state: node.paths.state,
    register: (...ranges: string[]) =>
      pod.setNodes([nodeOf("own", ranges, "2001:db8::11", NODE_IP), peer]),
    start: async (env?: Record<string, string>) => {
      const broker = undo.use(pod.start(env));
      await expect.poll(() => broker.stderr()).toContain('"serving"');
      return broker;
    },
    /** A new pod's addresses. */
    add: async () => {
      const { stdout } = await callPlugin(node, net.uplink.path, { verb: "ADD", id: `p${++pods}` });
      return JSON.parse(stdout).ips?.map(({ address }: { address: string }) => address);
    },
    status: async () => (await node.tryCocoonNet("status")).stdout.replaceAll(/\s+/g, " "),
    ip: (words: string) => net.node.exec(["ip", "-6", ...words.split(" ")]),
  };
}

test("a new node's first pod has both addresses, and the node follows a changed IPv6 podCIDR", async () => {
  const { register, start, add, status, ip } = await machine();
  await register(RANGE6, RANGE);
  await start();
  expect(await add()).toEqual(["10.88.1.2/24", expect.stringMatching(/^fd00:88:0:1::a58:102\//)]);
  await expect.poll(() => ip("route show via 2001:db8::12")).toContain(PEER_RANGE6);
  expect(await status()).not.toContain("IPv4 only");

  // The Node was deleted and registered again.
  await register(RANGE, "fd00:88:0:3::/64");
  await expect.poll(() => ip("address show cni0")).toContain("fd00:88:0:3::a58:101");
  await expect.poll(async () => (await add())?.[1]).toMatch(/^fd00:88:0:3::a58:/);
  await expect.poll(() => ip("address show cni0")).not.toContain("fd00:88:0:1:");

  await register(RANGE, "fec0::/64");
  await expect.poll(status).toContain("podCIDR fec0::/64 is neither private");
  expect(await add()).toHaveLength(1);
});

test("after a changed IPv6 podCIDR, an old pod's connections fail at once, and status names it", async () => {
  const { register, start, status, ip, node } = await machine();
  await using net = await namespaces("old", "fresh");
  const wait = { timeout: 60_000 };
  await register(RANGE, RANGE6);
  await start();
  await expect.poll(status, wait).toContain(`IPv6 prefix ${RANGE6}`);
  // Unlike the DaemonSet, the stand-in for its pod does not see the host's /run/netns.
  await using sandbox = net.old.spawn(["sh", "-c", "echo $$; exec sleep 300"]);
  await expect.poll(() => sandbox.stdout(), wait).toContain("\n");
  await callBridge(node, "ADD", { ...net.old, path: `/proc/${sandbox.stdout().trim()}/ns/net` });
  await reaches(net.old, "2001:db8::11");

  await register(RANGE, "fd00:88:0:3::/64");
  await expect.poll(() => ip("address show cni0"), wait).toContain("fd00:88:0:3::a58:101");
  await expect.poll(status, wait).toContain("(10.88.1.2) started with a prefix that the node no");
  await net.old.exec("ip -6 neighbour flush dev eth0".split(" "));
  // No host has this address, so only the broker can refuse.
  expect(await connect({ namespace: net.old }, "2001:db8:f::9", 30)).toBe("refused");
  await callBridge(node, "ADD", net.fresh);
  await reaches(net.fresh, "2001:db8::11");
});

test("an upgraded node reports the unused range, and takes it with the setting", async () => {
  const { register, start, add, status, ip, state } = await machine();
  await register(RANGE);
  await (await start()).stop();
  // As release 0.2.0 wrote it.
  const record = join(state, "kubernetes.json");
  const { subnet, confirmedInBoot } = JSON.parse(await readFile(record, "utf8"));
  await writeFile(record, JSON.stringify({ subnet, confirmedInBoot }));
  await register(RANGE, RANGE6);

  const upgraded = await start();
  await expect.poll(status).toMatch(/Pods get IPv4 only.*fd00:88:0:1::.*set kubernetes-ipv6 to/);
  expect(await add()).toHaveLength(1);
  expect(await ip("route")).not.toContain("fd00:");
  await upgraded.stop();

  const on = await start({ COCOON_NET_KUBERNETES_IPV6: "true" });
  await expect.poll(async () => (await add())?.[1]).toMatch(/^fd00:88:0:1::a58:/);
  await expect.poll(() => ip("route show via 2001:db8::12")).toContain(PEER_RANGE6);
  expect(await status()).not.toContain("IPv4 only");
  await on.stop();

  await start({ COCOON_NET_KUBERNETES_IPV6: "false" });
  await expect.poll(() => ip("route")).not.toContain("fd00:");
  expect(await add()).toHaveLength(1);
  expect(await status()).not.toContain("IPv4 only");
});
