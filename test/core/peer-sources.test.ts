// The routes to the source prefixes of other nodes' VMs.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { planPeerRoutes, routeText } from "#core/cluster/peer-routes.ts";
import { uniqueSources } from "#core/cluster/peer-sources.ts";
import { readPeer } from "#cluster/peers.ts";

const prefix = (text: string) => parsePrefix(text)!;

test("a prefix is routed only if one node has it, outside the cluster's ranges", () => {
  const listed = Object.entries({
    a: ["10.1.0.0/16", "10.2.0.0/24", "10.3.0.0/16", "10.3.1.0/24", "172.20.5.0/24"],
    b: ["10.1.9.0/24", "10.2.0.0/24", "10.4.0.0/24"],
  }).flatMap(([node, texts]) => texts.map((text) => ({ node, prefix: prefix(text) })));
  const unique = uniqueSources(listed, [prefix("172.20.0.0/16")]);
  expect([...unique].map(([node, own]) => `${node} ${own.map(formatPrefix).join()}`)).toEqual([
    "a 10.3.0.0/16",
    "b 10.4.0.0/24",
  ]);
});

test("the host's networks and routes come first, and a node behind a router gets no route", () => {
  const sources = ["10.1.0.0/24", "10.2.0.0/24", "192.0.2.128/25"].map(prefix);
  const peers = [
    { node: "near", address: ip("192.0.2.12"), blocks: [], sources },
    { node: "far", address: ip("198.51.100.1"), blocks: [], sources: [prefix("10.3.0.0/24")] },
  ];
  const { set, unrouted } = planPeerRoutes({ ranges: [], peers }, [], {
    addresses: [{ ip: ip("192.0.2.11"), network: prefix("192.0.2.0/24"), nic: "eth0" }],
    ours: [],
    foreign: ["0.0.0.0/1", "10.2.0.0/16"].map((text) => ({ block: prefix(text), via: undefined })),
  });
  expect([set.map(routeText), unrouted]).toEqual([["10.1.0.0/24 via 192.0.2.12"], []]);
});

test("a node cannot list a prefix that vm set would refuse", () => {
  const sources = ["0.0.0.0/0", "127.0.0.0/8", "::/0", "x", "10.1.0.0/24"];
  expect(readPeer(JSON.stringify({ epoch: 1, sources }))?.sources).toEqual([prefix("10.1.0.0/24")]);
});
