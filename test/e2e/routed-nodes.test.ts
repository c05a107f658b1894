// Nodes behind a router, on a second NIC or on a bridge: traffic works, or status says what to do.

import { beforeAll, expect, test } from "vitest";
import { ROUTER } from "#test/demo/site.ts";
import { enterFreshNamespace } from "#test/kit/fresh-namespace.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { addNatNic, nodeAddress, putBehindRouter, sh, statusOf } from "#test/kit/routed-cluster.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { expectAllPaths, startPod } from "#test/traffic/across-nodes.ts";

beforeAll(enterFreshNamespace);

async function pair(undo: AsyncDisposableStack) {
  const { nodes, site } = undo.use(await localCluster("etcd", [["--bgp"], []]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  return { one, two, site, pods: [await startPod(undo, one), await startPod(undo, two)] };
}
const problemsOf = async (node: LocalNode) => (await statusOf(node)).problems;
const isHealthy = (node: LocalNode) =>
  waitFor(async () => (await problemsOf(node)).length === 0, {
    what: `no problems on ${node.name}`,
  });
const needs = (node: LocalNode, routes: string) =>
  waitFor(
    async () =>
      (await problemsOf(node)).some(
        ({ severity, next }) =>
          severity === "problem" && next.includes(`these routes to the network: ${routes};`),
      ),
    { what: `${node.name} to ask for ${routes}` },
  );

test.concurrent("behind a router: the missing routes are a problem until they work", async () => {
  await using undo = new AsyncDisposableStack();
  const { one, two, site, pods } = await pair(undo);
  const [first, second] = [(await statusOf(one)).block, (await statusOf(two)).block];
  const [toOne, toTwo] = [`${first} via ${nodeAddress(one)}`, `${second} via ${nodeAddress(two)}`];
  await Promise.all([one, two].map(putBehindRouter));
  await needs(one, `${toTwo}, ${toOne}`);
  expect(await one.via(second)).toBe(ROUTER);
  await sh(site, `ip route add ${toTwo}`);
  await needs(one, toOne);
  await sh(site, `ip route add ${toOne}`);
  await sh(two.namespace, `ip route add ${first} via ${ROUTER}`);
  await Promise.all([one, two].map(isHealthy));
  await expectAllPaths(pods, "through the router");

  await sh(one.namespace, `ip route add blackhole ${second}`);
  await followRemedy(one, "peer-routes/foreign-route", { from: "status", shows: "blackhole" });
  const announced = await Promise.all(
    [one, two].map(({ namespace }) =>
      sh(namespace, "ip route show table all type blackhole proto 204"),
    ),
  );
  expect(announced).toEqual([expect.stringContaining(`${first} table 204`), ""]);
  await one.broker.stop();
  await one.cocoonNet("teardown", "--yes");
  expect(await sh(one.namespace, "ip route show table all proto 204")).toBe("");
});

test.concurrent("a virtual address, a bridge and a second NIC", async () => {
  await using undo = new AsyncDisposableStack();
  const { one, two, pods } = await pair(undo);
  const { block } = await statusOf(two);
  const address = `${nodeAddress(two)}/24`;
  await sh(
    two.namespace,
    `ip address add 192.0.2.100/32 dev eth0; ip address delete ${address} dev eth0; ip address add ${address} dev eth0`,
  );
  await two.broker.stop();
  await two.broker.start();
  await isHealthy(two);
  await expectAllPaths(pods, "beside a virtual address");
  expect(await one.via(block)).toBe(nodeAddress(two));

  await sh(
    two.namespace,
    `ip link add br0 address $(cat /sys/class/net/eth0/address) type bridge; ip link set br0 up
    ip address flush dev eth0; ip link set eth0 master br0; ip address add ${address} dev br0
    ip route add default via ${ROUTER}`,
  );
  expect(
    await followRemedy(two, "setup/moved-uplink", { from: "status", mayRemove: / dev eth0/ }),
  ).toContain("--primary-nic br0");
  await expectAllPaths(pods, "on the bridge");

  for (const node of [one, two]) await addNatNic(undo, node);
  await two.cocoonNet("adopt", "--platform", "local", "--primary-nic", "eth1");
  await two.broker.stop();
  await two.broker.start();
  const onTwo = { ...one, broker: two.broker, namespace: two.namespace, env: two.env };
  await followRemedy(onTwo, "peer-routes/same-address", {
    from: "status",
    blanks: { "<interface>": "br0" },
  });
  await expectAllPaths(pods, "beside a NAT interface");
});
