// A link that carries only the nodes' own addresses is found without a store: before a switch from flannel, and after it.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { PathFinding } from "#cli/doctor/traffic/path-finding.ts";
import { NODE_IP, type Node, ROUTER_IP } from "#test/kit/node.ts";
import { SUBNET, idleNode, startNode } from "#test/kit/serving-node.ts";

const SOURCE_CHECK =
  "table ip link { chain c { type filter hook prerouting priority -300; ip saddr != 192.0.2.0/24 drop; ip daddr != 192.0.2.0/24 drop; }; }";

async function results(node: Node) {
  const { code, stdout, stderr } = await node.tryCocoonNet("doctor", "--cluster", "-o", "json");
  expect(stdout, stderr).not.toBe("");
  const rows: PathFinding[] = JSON.parse(stdout);
  return [code, ...rows.filter((row) => row.node).map(({ check, result }) => `${check} ${result}`)];
}

test("beside flannel's overlay, without a broker, and with strict rp_filter", async () => {
  await using site = await idleNode();
  const { node, uplink } = site;
  await uplink.exec(["sh", "-ec", "ip link set lo up; ip address add 10.244.2.0/32 dev lo"]);
  await node.namespace.exec([
    "sh",
    "-ec",
    `ip link add flannel.1 up type vxlan id 1 dstport 8472 nolearning dev eth0
     ip address add 10.244.1.0/32 dev flannel.1
     ip route add 10.244.2.0/24 via 10.244.2.0 dev flannel.1 onlink
     ip neighbour add 10.244.2.0 dev flannel.1 lladdr 02:00:00:00:00:02 nud permanent
     bridge fdb add 02:00:00:00:00:02 dev flannel.1 dst ${ROUTER_IP} self permanent
     sysctl -qw net.ipv4.conf.all.rp_filter=1`,
  ]);
  expect(await results(node)).toEqual([0, `node to ${ROUTER_IP} passes`]);
  await uplink.exec(["nft", SOURCE_CHECK]);
  expect(await results(node)).toEqual([7, `node to ${ROUTER_IP} fails`]);
});

test("doctor --cluster uses the broker's list of peers", async () => {
  const peers = [{ node: "two", address: ROUTER_IP, blocks: ["10.94.1.0/24"] }];
  await using node = await startNode();
  await writeFile(
    join(node.paths.state, "peers.json"),
    JSON.stringify({ ranges: ["10.94.0.0/16"], reserved: [], peers }),
  );
  await node.namespace.exec(["ip", "route", "add", "10.94.1.0/24", "via", ROUTER_IP]);
  await node.uplink.exec([
    "sh",
    "-ec",
    `ip link set lo up; ip address add 10.94.1.1/32 dev lo; ip route add ${SUBNET} via ${NODE_IP}`,
  ]);
  expect(await results(node)).toEqual([0, "pod to two passes", "vm to two passes"]);
  await node.uplink.exec(["nft", SOURCE_CHECK]);
  expect(await results(node)).toEqual([7, "pod to two fails", "vm to two fails"]);
});
