// The nodes meet on another interface than the primary NIC.

import { expect, it } from "vitest";
import { applyNode } from "#broker/node/apply.ts";
import { run } from "#test/kit/fresh-namespace.ts";
import { network, openNode } from "./node-fixture.ts";
import { addGuest, openOutside, peer } from "./peers.ts";

function addPrivateLink() {
  run("ip link add eth1 type veth peer name private");
  run("ip address add 10.20.0.1/24 dev eth1");
  run("ip link set eth1 up");
  return peer("p", "private", "10.20.0.2", "10.20.0.1");
}

it("under a DROP policy, guests and the other nodes reach each other over that link", async () => {
  await using node = openNode();
  run("iptables -P FORWARD DROP");
  using other = addPrivateLink();
  await applyNode(network, node.ports);
  using guest = await addGuest("a", "10.9.0.5");
  expect(guest.pings("10.20.0.2")).toBe(false);
  await applyNode({ ...network, peerNics: ["eth1"] }, node.ports);
  expect([guest.pings("10.20.0.2"), other.pings("10.9.0.5")]).toEqual([true, true]);
});

it("a node whose primary NIC is its next hop names that link, but never the default route's", async () => {
  await using node = openNode();
  using _outside = openOutside();
  using _other = addPrivateLink();
  run("ip route add default via 203.0.113.2");
  const moved = async (primaryNic: string, nic: string, isPrimaryNextHop = true) =>
    (await applyNode({ ...network, primaryNic, peerNics: [nic], isPrimaryNextHop }, node.ports))
      .moved;
  expect(await moved("uplink", "eth1")).toEqual({ from: "uplink", to: "eth1" });
  expect(await moved("gone", "uplink")).toEqual({ from: "gone", to: "uplink" });
  expect(await moved("uplink", "eth1", false)).toBeUndefined();
  expect(await moved("eth1", "uplink")).toBeUndefined();
});
