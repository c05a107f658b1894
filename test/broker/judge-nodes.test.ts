// What a list of Nodes means for one node.

import { expect, test } from "vitest";
import type { KubernetesNode } from "#api/kubernetes-nodes.ts";
import { lostSubnet, peersOf } from "#broker/kubernetes/judge-nodes.ts";
import { ip } from "#core/address/address.ts";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";

const nodes = (ranges: Record<string, string>) =>
  new Map(
    Object.entries(ranges).map(([name, range]) => [
      name,
      {
        name,
        podCidr: parsePrefix(range),
        ipv6PodCidr: undefined,
        ipv6Address: undefined,
        address: ip("192.0.2.9"),
        agent: "kubelet" as const,
        networkUnavailable: undefined,
        maxPods: 110,
        annotatedSubnet: undefined,
      },
    ]),
  );

test.each<[Record<string, string>, string | undefined]>([
  [{ own: "10.1.0.0/24", other: "10.1.1.0/24", fresh: "" }, undefined],
  [{ other: "10.1.0.0/24" }, "does not exist"],
  [{ own: "" }, "has no IPv4 podCIDR"],
  [{ own: "10.1.2.0/24" }, "has the podCIDR 10.1.2.0/24"],
  [{ own: "10.1.0.0/25" }, "has the podCIDR 10.1.0.0/25"],
  [{ own: "10.1.0.0/24", other: "10.1.0.0/16" }, "Node other overlaps"],
])("10.1.0.0/24 among %j: %s", (ranges, why) => {
  const lost = lostSubnet(nodes(ranges), "own", parsePrefix("10.1.0.0/24")!);
  expect(lost?.why).toEqual(why && expect.stringContaining(why));
});

test("the ranges cover the podCIDRs and nothing else, and a Node without one is no peer", () => {
  const thirds = [3, 0, 2, 1, 5, 6, 6];
  const others = Object.fromEntries(thirds.map((third, at) => [`n${at}`, `10.1.${third}.0/24`]));
  const { ranges, peers } = peersOf(nodes({ ...others, own: "10.1.7.0/24", fresh: "" }), "own");
  expect(ranges.map(formatPrefix)).toEqual(["10.1.0.0/22", "10.1.5.0/24", "10.1.6.0/23"]);
  expect(peers.map(({ node }) => node)).toEqual(Object.keys(others));
});

test.each([
  ["virtual-kubelet", "192.0.2.9", false],
  ["virtual-kubelet", "198.51.100.7", false],
  ["unknown", "192.0.2.9", false],
  ["unknown", "192.0.2.10", false],
  ["unknown", "192.0.2.11", true],
  // Two machines with one address are a fault, which the route controller reports.
  ["kubelet", "192.0.2.9", true],
] as const)("a Node of the agent %s at %s is a peer: %s", (agent, address, isPeer) => {
  const all = new Map<string, KubernetesNode>(
    nodes({ own: "10.1.0.0/24", host: "10.1.1.0/24", extra: "10.1.2.0/23" }),
  );
  all.set("host", { ...all.get("host")!, address: ip("192.0.2.10") });
  all.set("extra", { ...all.get("extra")!, agent, address: ip(address) });
  const { ranges, peers } = peersOf(all, "own");
  expect(peers.map(({ node }) => node)).toEqual(isPeer ? ["host", "extra"] : ["host"]);
  expect(ranges.map(formatPrefix)).toEqual(["10.1.0.0/22"]);
});
