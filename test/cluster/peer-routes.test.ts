// Which blocks of other nodes are routed, and which traffic keeps its source address.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { guestRanges, planPeerRoutes, routeText } from "#core/cluster/peer-routes.ts";

const cidr = (text: string) => parsePrefix(text)!;
const peer = (node: string, address: string | undefined, ...blocks: string[]) => ({
  node,
  address: address === undefined ? undefined : ip(address),
  blocks: blocks.map(cidr),
});
const route = (block: string, via: string) => ({ block: cidr(block), via: ip(via) });
const addresses = [
  { ip: ip("192.0.2.11"), network: cidr("192.0.2.0/24"), nic: "eth0" },
  { ip: ip("10.0.9.1"), network: cidr("10.0.9.0/25"), nic: "eth1" },
];
const ranges = [cidr("10.0.0.0/20")];

function plan(peers: ReturnType<typeof peer>[], host = {}, list = {}) {
  const { set, remove, unrouted, indirect } = planPeerRoutes(
    { ranges, peers, ...list },
    [cidr("10.0.1.0/24"), cidr("10.0.2.9/32")],
    { addresses, ours: [], foreign: [], ...host },
  );
  return [
    ...set.map((one) => `set ${routeText(one)}`),
    ...remove.map((one) => `remove ${routeText(one)}`),
    ...unrouted.map(({ reason }) => reason),
    ...indirect
      .filter(({ isOnLink }) => !isOnLink)
      .map(({ probe, isDiverted }) => `probe ${probe}${isDiverted ? " diverted" : ""}`),
  ];
}

test.each([
  ["outside-ranges", peer("b", "192.0.2.12", "0.0.0.0/0")],
  ["outside-ranges", peer("b", "192.0.2.12", "10.1.0.0/24")],
  ["disputed", peer("b", "192.0.2.12", "10.0.1.128/25")],
  ["disputed", peer("b", "192.0.2.12", "10.0.2.9/32")],
  ["host-network", peer("b", "192.0.2.12", "10.0.9.0/24")],
  ["no-address", peer("b", undefined, "10.0.2.0/24")],
  ["bad-next-hop", peer("b", "10.0.9.2", "10.0.2.0/24")],
  ["same-address", peer("b", "192.0.2.11", "10.0.2.0/24")],
  ["unreachable", peer("b", "198.51.100.2", "10.0.2.0/24")],
])("a block is not routed: %s", (reason, other) => {
  expect(plan([other])).toEqual([reason]);
});

test("a moved address is routed apart from the block around it", () => {
  expect(plan([peer("b", "192.0.2.12", "10.0.2.0/24", "10.0.1.7/32")])).toEqual([
    "set 10.0.2.0/24 via 192.0.2.12",
    "set 10.0.1.7/32 via 192.0.2.12",
  ]);
});

test("routes follow a new next hop, and go with their block or with a dispute", () => {
  const ours = ["2", "3", "4", "5"].map((n) => route(`10.0.${n}.0/24`, "192.0.2.12"));
  const peers = [
    peer("b", "192.0.2.12", "10.0.2.0/24", "10.0.5.0/24"),
    peer("c", "192.0.2.13", "10.0.3.0/24", "10.0.5.0/24"),
  ];
  expect(plan(peers, { ours })).toEqual([
    "set 10.0.3.0/24 via 192.0.2.13",
    "remove 10.0.4.0/24 via 192.0.2.12",
    "remove 10.0.5.0/24 via 192.0.2.12",
    "disputed",
    "disputed",
  ]);
});

test("another owner's route stays, and is probed only if it leads elsewhere", () => {
  const foreign = [route("10.0.2.0/24", "192.0.2.12"), route("10.0.3.0/24", "192.0.2.1")];
  const peers = [peer("b", "192.0.2.12", "10.0.2.0/24", "10.0.3.0/24")];
  expect(plan(peers, { foreign })).toEqual(["probe 10.0.3.1 diverted"]);
});

test("a next hop may lie in a reserved part of the ranges", () => {
  const list = { reserved: [cidr("10.0.9.0/24")] };
  expect(plan([peer("b", "10.0.9.2", "10.0.2.0/24")], {}, list)).toEqual([
    "set 10.0.2.0/24 via 10.0.9.2",
  ]);
});

test("traffic to reserved parts and to the host's networks is still masqueraded", () => {
  const peers = [peer("b", "192.0.2.12", "10.0.2.0/24")];
  const list = { ranges, reserved: [cidr("10.0.0.0/21")], peers };
  expect(guestRanges(list, { addresses }).map(formatPrefix).join(" ")).toBe(
    "10.0.8.0/24 10.0.9.128/25 10.0.10.0/23 10.0.12.0/22 10.0.2.0/24",
  );
});

const far = [peer("b", "198.51.100.2", "10.0.2.0/24")];
const behind = (via: string | undefined, link = 2) =>
  new Map([[ip("198.51.100.2"), { link, nic: "eth0", via: via && ip(via) }]]);

test("a block is routed the way its node is reached, and probed", () => {
  const [set, probe] = ["set 10.0.2.0/24 via 192.0.2.1", "probe 10.0.2.1"];
  const standing = { ...route("10.0.2.0/24", "192.0.2.1"), link: 2 };
  expect(plan(far, { paths: behind("192.0.2.1") })).toEqual([set, probe]);
  expect(plan(far, { paths: behind("192.0.2.1"), ours: [standing] })).toEqual([probe]);
  expect(plan(far, { paths: behind("192.0.2.1", 3), ours: [standing] })).toEqual([set, probe]);
  expect(plan(far, { paths: behind("192.0.2.1"), foreign: [standing] })).toEqual([probe]);
  expect(plan(far, { paths: behind(undefined) })).toEqual([probe]);
});

test("a probe avoids a gateway that this node has too", () => {
  expect(plan(far, { paths: behind(undefined), gateways: [ip("10.0.2.1")] })).toEqual([
    "probe 10.0.2.2",
  ]);
});
