// What follows from an IPv6 prefix without a kernel: rules, refusals, next hops and flows.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { planPeerRoutes } from "#core/cluster/peer-routes.ts";
import { withTwinFlows } from "#broker/linux/twin-routes.ts";
import type { NodeNetwork } from "#broker/node/desired.ts";
import { desiredDualStack } from "#broker/node/ipv6.ts";
import { ipv6Peers } from "#broker/peers/families.ts";
import { ipv6Fault } from "#state/pool-ipv6.ts";
import { network, prefix } from "#test/system/node-fixture.ts";

const rules = (table: string, text: string, more: Partial<NodeNetwork> = {}) =>
  desiredDualStack({ ...network, ipv6Prefix: prefix(text), ...more }).chains.find(
    (chain) => chain.family === 6 && chain.table === table,
  )?.rules;

test("a drop range covers its twins, and no other holder's", () => {
  const dropCidrs = [prefix("192.0.2.0/24"), prefix("10.9.0.128/25")];
  expect(rules("mangle", "fd00::/64", { dropCidrs })).toEqual([
    "-d fd00::c000:200/120 -i cni0 -j DROP",
    "-d fd00::a09:80/121 -i cni0 -j DROP",
  ]);
  expect(rules("mangle", "fd00::/120", { dropCidrs })).toEqual(["-d fd00::80/121 -i cni0 -j DROP"]);
});

test("the setting overrides which prefix is masqueraded, and a VPC sees the holder's address", () => {
  expect(rules("nat", "fd00::/64", { masqueradesIpv6: false })).toEqual([]);
  expect(rules("nat", "2001:db8::/64", { masqueradesIpv6: true })).toEqual([
    "-s 2001:db8::a09:0/120 ! -o cni0 -j MASQUERADE",
  ]);
  expect(rules("nat", "fd20:1:2:3::1:0/112", { platform: "gke" })?.[0]).toBe(
    "-s fd20:1:2:3::1:0/120 -d fd20:1:2::/48 -j RETURN",
  );
});

test.each([
  ["volcengine", "fd00::/112", "routes no IPv6 prefix"],
  ["gke", "fd20::/64", "larger than the /96"],
  ["gke", "fd20::1:0/112", "none"],
] as const)("the fault on %s of %s: %s", (platform, ipv6Prefix, reason) => {
  const fault = ipv6Fault({ platform, ipv6Prefix, subnet: "10.9.0.0/24", blocks: [] });
  expect(fault?.reason ?? "none").toContain(reason);
});

test("a peer behind a router needs an IPv6 address that is not link-local", () => {
  const peer = (node: string, address: string, block: string, ipv6Address?: string) => ({
    node,
    address: ip(address),
    linkLocal: ip(`fe80::${node}`),
    ipv6Address: ipv6Address === undefined ? undefined : ip(ipv6Address),
    blocks: [prefix(block)],
  });
  const peers = [
    peer("a", "192.0.2.7", "fd00::100/120"),
    peer("b", "198.51.100.7", "fd00::200/120", "2001:db8::b"),
    peer("c", "198.51.100.8", "fd00::300/120"),
  ];
  const own = { ip: ip("192.0.2.2"), network: prefix("192.0.2.0/24"), nic: "eth0", link: 2 };
  const { list, paths } = ipv6Peers(
    { ranges: [prefix("fd00::/112")], peers },
    { addresses: [own] },
  );
  const router = [ip("2001:db8::b"), { link: 2, nic: "eth0", via: ip("fe80::99") }] as const;
  const host = { addresses: [], ours: [], foreign: [], paths: new Map(paths).set(...router) };
  const plan = planPeerRoutes(list, [], host);
  expect(plan.set.map(({ via }) => via)).toEqual(["fe80::a", "fe80::99"]);
  expect(plan.unrouted).toMatchObject([{ node: "c", reason: "no-ipv6-address" }]);
});

test("the flows of a twin go with those of its IPv4 address", async () => {
  const tuple = (source: string, destination: string) => ({
    protocol: 17,
    source: ip(source),
    destination: ip(destination),
    sourcePort: 1,
    destinationPort: 2,
  });
  const flows = ["fd00::5", "fd00::6", "fd01::5"].map((source) => ({
    original: tuple(source, "2001:db8::1"),
    reply: tuple("2001:db8::1", source),
  }));
  const deleteFlows = withTwinFlows(
    async (matches) => flows.filter(matches).length,
    () => ({ prefix: prefix("fd00::/112"), ranges: [network.subnet] }),
  );
  expect(await deleteFlows(({ original }) => original.source === "10.9.0.5")).toBe(1);
});

test("the router's packets for a source prefix of another node's VM are passed on", () => {
  const peerSources = [prefix("192.168.50.0/24"), prefix("2001:db8::c0a8:3200/120")];
  expect(rules("mangle", "2001:db8::/64", { peerSources })?.slice(-2)).toEqual([
    "-d 2001:db8::c0a8:3200/120 -j RETURN",
    "-d 2001:db8::/64 -i uplink -o uplink -j DROP",
  ]);
});
