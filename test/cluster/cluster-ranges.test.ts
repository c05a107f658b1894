// A cluster's ranges: which make no sense, how much of them is used, whom a change would strand, what overlaps.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { BlockIndex, conflictOf, overlapsAmong } from "#core/cluster/block-index.ts";
import { rangesFault, strandedBy, useOfRanges } from "#core/cluster/cluster-ranges.ts";

const prefix = (text: string): Prefix => parsePrefix(text) ?? expect.unreachable(text);
const ranges = (parents: string[], prefixLength = 24, reserved: string[] = []) => ({
  parents: parents.map(prefix),
  prefixLength,
  reserved: reserved.map(prefix),
});
const block = (text: string, node: string, epoch = 1) => ({ prefix: prefix(text), node, epoch });

test.each([
  [ranges(["fd00::/48"]), "is IPv6"],
  [ranges(["127.0.0.0/8"]), "cannot be routed"],
  [ranges(["10.1.0.0/25"]), "10.1.0.0/25 is smaller than a node's block"],
  [ranges(["10.1.0.0/16", "10.2.0.0/16", "10.1.4.0/22"]), "10.1.0.0/16 overlaps 10.1.4.0/22"],
  [ranges(["10.1.0.0/16"], 24, ["10.2.0.0/24"]), "lies in none of the ranges"],
])("refused: %o", (wrong, reason) => {
  expect(rangesFault(wrong)?.reason).toContain(reason);
});

test("ranges beside each other are right", () => {
  expect(rangesFault(ranges(["10.1.0.0/16", "10.2.0.0/24"], 24, ["10.1.0.0/20"]))).toBe(undefined);
});

test("use counts whole blocks, each once, and none that is reserved", () => {
  const cluster = ranges(["172.20.0.0/16", "10.0.0.0/23"], 24, ["172.20.0.0/20", "172.20.1.0/24"]);
  const taken = [
    "172.20.100.0/24",
    "172.20.101.64/26",
    "172.20.101.128/26",
    "172.20.102.0/23",
    "172.20.103.0/24",
    "172.20.3.0/24",
    "10.0.0.0/8",
    "192.168.0.0/24",
  ].map(prefix);
  expect(
    useOfRanges(cluster, taken).map((use) => ({ ...use, range: formatPrefix(use.range) })),
  ).toEqual([
    { range: "172.20.0.0/16", blocks: 240, taken: 4 },
    { range: "10.0.0.0/23", blocks: 2, taken: 2 },
  ]);
});

test("stranded is who was inside before and is not after", () => {
  const blocks = [
    block("10.1.5.0/24", "a"),
    block("10.2.5.0/24", "b"),
    block("10.1.0.0/24", "c"),
    block("10.9.0.0/24", "adopted elsewhere"),
  ];
  const before = ranges(["10.1.0.0/16", "10.2.0.0/16"]);
  const after = ranges(["10.1.0.0/16"], 24, ["10.1.0.0/22"]);
  expect(strandedBy(before, after, blocks).map(({ node }) => node)).toEqual(["b", "c"]);
  expect(strandedBy(before, before, blocks)).toEqual([]);
});

test("an address is where it belongs, or it is said why not", () => {
  const index = new BlockIndex([
    block("10.1.0.0/24", "a", 2),
    block("10.1.1.0/24", "b"),
    block("10.1.1.128/25", "c"),
  ]);
  const conflict = (address: string, node: string, epoch = 1) =>
    conflictOf({ node, epoch }, index.around(ip(address)));
  expect(conflict("10.1.0.9", "a", 2)).toBe(undefined);
  expect(conflict("10.1.1.9", "b")).toBe(undefined);
  expect(conflict("10.1.0.9", "a")).toContain("epoch 1 of a, its block of epoch 2");
  expect(conflict("10.1.0.9", "b")).toBe("b has it, but it lies in 10.1.0.0/24 of a");
  expect(conflict("10.1.1.200", "b")).toContain("blocks of b and c");
  expect(conflict("10.2.0.1", "b")).toContain("no node's block");
  expect(conflict("fd00::1", "b")).toContain("no node's block");
});

test("overlaps are found wherever they stand", () => {
  const blocks = [
    block("10.1.1.0/24", "a"),
    block("10.1.2.0/24", "b"),
    block("10.1.0.0/22", "c"),
    block("10.1.4.0/24", "d"),
    block("10.1.4.0/24", "e"),
  ];
  expect(overlapsAmong(blocks).map((pair) => pair.map(({ node }) => node).join(""))).toEqual([
    "ca",
    "cb",
    "de",
  ]);
});
