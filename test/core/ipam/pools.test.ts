// Which pools there may be, side by side and within each other.

import { expect, test } from "vitest";
import { poolAt } from "#core/ipam/identity.ts";
import type { PoolSpec } from "#core/ipam/objects.ts";
import { claimAt } from "#test/kit/books.ts";
import { PlannedBooks } from "#test/kit/planned-books.ts";

const parentPoolRef = { name: "env" };

test.each<[PoolSpec, string, string]>([
  [{}, "spec.cidr", "one of the three"],
  [{ cidr: "10.0.0.0/8", cidrs: ["10.0.0.0/24"] }, "spec.cidr", "one of the three"],
  [{ cidr: "10.0.0.0/8", parentPoolRef, prefixLength: 12 }, "spec.cidr", "one of the three"],
  [{ cidr: "10.0.0.1/8" }, "spec.cidr", "invalid CIDR"],
  [{ parentPoolRef }, "spec.prefixLength", "required when parentPoolRef"],
  [{ prefixLength: 12 }, "spec.parentPoolRef", "required when prefixLength"],
  [
    { cidr: "10.0.0.0/8", ipFamily: "IPv6" },
    "spec.cidr",
    "10.0.0.0/8 is IPv4, but the pool is IPv6",
  ],
  [{ cidrs: ["10.0.0.0/24", "2001:db8::/120"] }, "spec.cidrs", "is IPv6, but the pool is IPv4"],
  [{ cidrs: ["10.0.0.0/15"] }, "spec.cidrs", "split it into blocks of /16"],
  [{ cidrs: ["2001:db8::/64"] }, "spec.cidrs", "split it into blocks of /112"],
  [{ addresses: ["10.0.0.0/24"] }, "spec.addresses", "not a single address"],
  [
    { cidr: "10.0.0.0/8", allocation: { minPrefixLength: 28, maxPrefixLength: 24 } },
    "spec.allocation.minPrefixLength",
    "28",
  ],
  [
    { cidr: "10.0.0.0/8", allocation: { maxPrefixLength: 64 } },
    "spec.allocation.maxPrefixLength",
    "/64",
  ],
])("a pool of %j is refused, naming %s", (spec, field, words) => {
  const books = new PlannedBooks();
  expect(books.pool("p", spec)).toMatchObject({
    refused: "invalid",
    field,
    message: expect.stringContaining(words),
  });
  expect(books.books.all("pools").size).toBe(0);
});

test("children have their blocks of their parent, and protect it", () => {
  const books = new PlannedBooks();
  books.pool("env", { cidr: "10.32.0.0/11" });
  expect(books.pool("region-1", { parentPoolRef, prefixLength: 12 })).toBeUndefined();
  expect(books.pool("region-2", { parentPoolRef, prefixLength: 12 })).toBeUndefined();
  expect(books.pool("region-3", { parentPoolRef, prefixLength: 12 })).toMatchObject({
    refused: "exhausted",
    message: "pool exhausted: env has no room for a /12; nothing is free",
  });
  expect(books.find(poolAt("", "region-2")).object.status).toMatchObject({
    ipFamily: "IPv4",
    allocatedCIDR: "10.48.0.0/12",
    conditions: [{ message: "10.48.0.0/12 allocated from parent pool env" }],
  });
  expect(books.blockFor("leaf", { poolRef: { name: "region-2" }, prefixLength: 24 })).toBe(
    "10.48.0.0/24",
  );
  const occupied = { refused: "occupied", message: expect.stringContaining("active allocation") };
  expect(books.delete(poolAt("", "region-2"))).toMatchObject(occupied);
  expect(books.delete(poolAt("", "env"))).toMatchObject(occupied);
  books.delete(claimAt("leaf"));
  for (const name of ["region-2", "region-1"])
    expect(books.delete(poolAt("", name))).toBeUndefined();
  expect(books.find(poolAt("", "env")).object.status.capacity.available).toBe(2 ** 21);
  expect(books.delete(poolAt("", "env"))).toBeUndefined();
});

test("pools of one project do not overlap, nor any with a shared one; projects are worlds of their own", () => {
  const books = new PlannedBooks();
  const make = (project: string, name: string, spec: PoolSpec) =>
    books.write("create", poolAt(project, name), spec, { project });
  expect(make("alpha", "a", { cidr: "10.0.0.0/16" })).toBeUndefined();
  expect(make("beta", "a", { cidr: "10.0.0.0/16" })).toBeUndefined();
  expect(make("alpha", "b", { cidrs: ["10.9.0.0/24", "10.0.3.0/24"] })).toEqual({
    refused: "occupied",
    message: "10.0.3.0/24 overlaps 10.0.0.0/16 of pool a",
    pool: "a",
  });
  const shared = { visibility: "shared", allowedProjects: ["alpha"] } as const;
  expect(make("gamma", "s", { cidr: "10.0.0.0/8", ...shared })).toMatchObject({
    message: "10.0.0.0/8 overlaps a pool that you may not see",
  });
  expect(make("gamma", "s", { cidr: "172.20.0.0/20", ...shared })).toBeUndefined();
  expect(make("alpha", "c", { addresses: ["172.20.0.7"] })?.message).toBe(
    "172.20.0.7/32 overlaps 172.20.0.0/20 of pool s",
  );
  expect(make("beta", "c", { addresses: ["172.20.0.7"] })?.message).toBe(
    "172.20.0.7/32 overlaps a pool that you may not see",
  );
});

test("a child is in nobody's way within its family, and in that of others once it is shared", () => {
  const books = new PlannedBooks();
  const carve = (name: string, spec: PoolSpec) =>
    books.write("create", poolAt("alpha", name), { ...spec, parentPoolRef, prefixLength: 16 });
  books.write("create", poolAt("alpha", "env"), { cidr: "10.0.0.0/8" });
  books.write("create", poolAt("beta", "own"), { cidr: "10.0.0.0/16" });
  const shared = { visibility: "shared", allowedProjects: ["*"] } as const;
  const conflict = { refused: "occupied", message: "10.0.0.0/16 overlaps 10.0.0.0/16 of pool own" };
  expect(carve("a", shared)).toMatchObject(conflict);
  expect(carve("a", {})).toBeUndefined();
  expect(carve("b", shared)).toBeUndefined();
  const change = (name: string, spec: PoolSpec) =>
    books.write("replace", poolAt("alpha", name), { ...spec, parentPoolRef, prefixLength: 16 });
  expect(change("a", shared)).toMatchObject(conflict);
  expect(change("a", { visibility: "consumer" })).toBeUndefined();
  expect(books.write("create", poolAt("gamma", "c"), { cidr: "10.1.2.0/24" })).toMatchObject({
    message: "10.1.2.0/24 overlaps 10.1.0.0/16 of pool b",
  });
});

test.each([
  [["10.200.0.0/24"], 254, "10.200.0.1/32"],
  [["10.200.0.0/28"], 14, "10.200.0.1/32"],
  [["10.200.0.0/16"], 65_534, "10.200.0.1/32"],
  [["10.200.0.4/31"], 2, "10.200.0.4/32"],
  [["10.200.0.4/32"], 1, "10.200.0.4/32"],
  [["2001:db8::/120"], 256, "2001:db8::/128"],
])("an address pool of %j gives %i addresses, first %s", (cidrs, total, first) => {
  const books = new PlannedBooks();
  expect(books.pool("vips", { cidrs, autoAssign: true })).toBeUndefined();
  expect(books.find(poolAt("", "vips")).object.status.capacity.total).toBe(total);
  expect(books.blockFor("a", {})).toBe(first);
  expect(books.blockFor("b", { poolRef: { name: "vips" }, prefixLength: 28 })).toBe("invalid");
});

test("what may change of a pool changes, but nobody is left outside", () => {
  const books = new PlannedBooks();
  const vips = poolAt("", "vips");
  const change = (spec: PoolSpec) => books.write("replace", vips, spec);
  books.pool("vips", { cidrs: ["10.1.0.0/24"], addresses: ["10.2.0.1/32"] });
  books.claim("a", { address: "10.1.0.9", poolRef: { name: "vips" } });
  expect(change({ cidrs: ["10.1.0.0/29"], addresses: ["10.2.0.1/32"] })).toEqual({
    refused: "occupied",
    message: "10.1.0.9/32 is allocated, and would not lie in pool vips any more",
    pool: "vips",
  });
  expect(change({ cidrs: ["10.1.0.0/28"], autoAssign: true })).toBeUndefined();
  expect(books.find(vips).object).toMatchObject({
    metadata: { generation: 2 },
    status: { capacity: { total: 14, allocated: 1 }, conditions: [{ observedGeneration: 2 }] },
  });
  for (const field of ["cidr", "prefixLength"] as const)
    expect(change({ [field]: 12 })).toMatchObject({ message: `spec.${field} is immutable` });
  expect(change({ cidrs: ["10.1.0.0/28"], ipFamily: "IPv6" })?.message).toBe(
    "spec.ipFamily is immutable",
  );
  expect(change({ cidrs: ["10.1.0.0/28"], project: "a" })?.message).toBe(
    "spec.project is immutable",
  );
});

test("reserved blocks and edges are never given out, whoever has them already", () => {
  const books = new PlannedBooks();
  const poolRef = { name: "p" };
  const pool = { cidr: "10.0.0.0/28" };
  books.pool("p", pool);
  expect(books.blockFor("early", { poolRef, address: "10.0.0.5" })).toBe("10.0.0.5/32");
  const reservations = { leading: 2, trailing: 1, cidrs: ["10.0.0.4/30"] };
  expect(books.write("replace", poolAt("", "p"), { ...pool, reservations })).toBeUndefined();
  expect(books.find(poolAt("", "p")).object.status.capacity).toEqual({
    total: 10,
    allocated: 1,
    available: 9,
  });
  expect(books.blockFor("reserved", { poolRef, address: "10.0.0.6" })).toBe("invalid");
  expect(books.blockFor("next", { poolRef, prefixLength: 32 })).toBe("10.0.0.2/32");
  books.delete(claimAt("early"));
  expect(books.find(poolAt("", "p")).object.status.capacity).toMatchObject({
    total: 9,
    available: 8,
  });
});

test("a reservation over a part of what is given out does not make later claims dear", () => {
  const books = new PlannedBooks();
  const spec = { cidr: "10.0.0.0/24" };
  books.pool("main", spec);
  const claim = { poolRef: { name: "main" }, prefixLength: 28 };
  expect(books.blockFor("a", claim)).toBe("10.0.0.0/28");
  books.write("replace", poolAt("", "main"), { ...spec, reservations: { leading: 5 } });
  const space = () => books.books.space(books.find(poolAt("", "main")));
  const kept = space();
  expect(books.blockFor("b", claim)).toBe("10.0.0.16/28");
  books.delete(claimAt("a"));
  expect(books.blockFor("c", { ...claim, prefixLength: 32 })).toBe("10.0.0.5/32");
  expect(space()).toBe(kept);
});
