// The router of the cluster tests stays reachable while the network changes.

import { expect, test } from "vitest";
import { ROUTER, makeNetwork } from "#test/demo/site.ts";
import { joinByVeth, namespaces } from "./namespaces.ts";

test("a node reaches the router after ports with lower MACs have joined", async () => {
  await using net = await namespaces("site", "node");
  const { site, node } = net;
  const ping = async () => (await node.attempt(["ping", "-c1", "-W3", ROUTER])).code;
  const addPort = (mac: string) =>
    site.exec(`ip link add address ${mac} master lan0 type veth`.split(" "));
  await makeNetwork(site);
  await addPort("02:00:00:00:00:02");
  await joinByVeth(
    { namespace: site, link: "one", bridge: "lan0" },
    { namespace: node, link: "eth0" },
  );
  await node.exec("ip address add 192.0.2.11/24 dev eth0".split(" "));
  await expect.poll(ping).toBe(0);
  await addPort("02:00:00:00:00:01");
  expect(await ping()).toBe(0);
});
