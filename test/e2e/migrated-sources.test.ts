// The network inside a VM stays reachable when the VM migrates.

import { beforeAll, expect, test } from "vitest";
import { ROUTER } from "#test/demo/site.ts";
import { enterFreshNamespace } from "#test/kit/fresh-namespace.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { startVm } from "#test/traffic/across-nodes.ts";
import { shell } from "#test/traffic/guests.ts";

beforeAll(enterFreshNamespace);

const [ROUTER_MAC, INSIDE] = ["52:54:00:00:01:01", "192.168.50.7"];

test("a source prefix is reached from another node and from outside, wherever its VM runs", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, site } = undo.use(await localCluster("redis", [["--follow"], ["--follow"]]));
  const [home, other] = [nodes[0]!, nodes[1]!];
  await home.cocoonNet("vm", "set", "r", "--mac", ROUTER_MAC, "--source", "192.168.50.0/24");
  const router = await startVm(undo, home, ROUTER_MAC);
  const neighbours = [
    await startVm(undo, home, "52:54:00:00:01:02"),
    await startVm(undo, other, "52:54:00:00:01:03"),
  ];
  await shell(router.namespace, `ip address add ${INSIDE}/32 dev eth0`);
  const [address = ""] = await home.namespace.addresses("eth0");
  await shell(site, `ip route add 192.168.50.0/24 via ${address.split("/")[0]}`);
  for (const { namespace } of nodes) await shell(namespace, "iptables -P FORWARD DROP");
  async function expectReached() {
    for (const from of [...neighbours.map(({ namespace }) => namespace), site])
      await expect
        .poll(() => from.exec(["ping", "-c", "1", "-W", "1", INSIDE]))
        .toContain(" 1 received");
  }
  const routes = (node: typeof home) =>
    node.namespace.exec(["ip", "route", "show", "192.168.50.0/24"]);

  await expectReached();
  router.migrate(other);
  await router.namespace.exec(["ping", "-c", "1", "-w", "120", ROUTER]);
  await expect.poll(() => routes(other)).toMatch(/^\S+ via \S+ dev cni0 [^\n]*\n$/);
  await expectReached();
  for (const node of nodes)
    await expect
      .poll(async () => JSON.parse(await node.cocoonNet("status", "-o", "json")).problems)
      .toEqual([]);

  await other.cocoonNet("vm", "set", "r", "--source", "");
  await expect.poll(() => routes(home)).toBe("");
});
