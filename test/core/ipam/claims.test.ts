// What a claim gets, of which pool, and why it gets nothing.

import { expect, test } from "vitest";
import { type Identity, poolAt } from "#core/ipam/identity.ts";
import type { ClaimSpec, Strategy } from "#core/ipam/objects.ts";
import { claimAt } from "#test/kit/books.ts";
import { PlannedBooks } from "#test/kit/planned-books.ts";

const poolRef = { name: "p" };

test.each<[ClaimSpec, string, string]>([
  [
    { poolRef, prefixLength: 16 },
    "exhausted",
    "no room for a /16; the largest free block is a /20",
  ],
  [{ poolRef }, "invalid", "set a prefix length"],
  [{ poolRef, prefixLength: 0 }, "invalid", "not between 1 and 32"],
  [{ poolRef, prefixLength: 64 }, "invalid", "not between 1 and 32"],
  [
    { poolRef, prefixLength: 24, ipFamily: "IPv6" },
    "unacceptable",
    "address family IPv6 does not match",
  ],
  [{ poolRef, address: "10.1.0.0/28" }, "invalid", "does not lie in pool p"],
  [{ poolRef, address: "2001:db8::1" }, "unacceptable", "address family IPv6 does not match"],
  [{ poolRef, address: "10.0.0.0/28", prefixLength: 24 }, "invalid", "is a /28"],
  [{ poolRef, poolSelector: { matchLabels: {} } }, "unacceptable", "mutually exclusive"],
  [{ poolRef: { name: "none" }, prefixLength: 24 }, "missing", "there is no pool none"],
])("a claim of %j is refused: %s", (spec, refused, words) => {
  const books = new PlannedBooks();
  books.pool("p", { cidr: "10.0.0.0/20" });
  expect(books.claim("c", spec)).toMatchObject({
    refused,
    message: expect.stringContaining(words),
  });
  expect(books.books.all("allocations").size).toBe(0);
});

test("a claim's length stays within the pool's bounds", () => {
  const books = new PlannedBooks();
  books.pool("p", {
    cidr: "10.0.0.0/20",
    allocation: { minPrefixLength: 24, maxPrefixLength: 28 },
  });
  const of = (prefixLength: number) =>
    books.blockFor(`c${prefixLength}`, { poolRef, prefixLength });
  expect([23, 24, 28, 29].map(of)).toEqual(["invalid", "10.0.0.0/24", "10.0.1.0/28", "invalid"]);
});

test("labels choose among pools; without a match the claim waits, and is bound when one comes", () => {
  const books = new PlannedBooks();
  for (const [name, region, cidr] of [
    ["a", "us-west", "10.1.0.0/24"],
    ["b", "us-east", "10.2.0.0/24"],
  ] as const)
    books.pool(name, { cidr }, { env: "consumer", region });
  const wish = (region: string): ClaimSpec => ({
    prefixLength: 28,
    poolSelector: { matchLabels: { env: "consumer", region } },
  });
  expect(books.blockFor("east", wish("us-east"))).toBe("10.2.0.0/28");
  expect(books.blockFor("north", wish("us-north"))).toBe("pending");
  expect(books.find(claimAt("north")).object.status).toMatchObject({
    phase: "Pending",
    conditions: [{ type: "Allocated", status: "False", reason: "NoPoolMatch" }],
  });
  const bind = { verb: "bind", actor: { project: undefined }, identity: claimAt("north") } as const;
  books.do(bind);
  expect(books.find(claimAt("north")).object.status.phase).toBe("Pending");
  books.pool("c", { cidr: "10.3.0.0/24" }, { env: "consumer", region: "us-north" });
  books.do(bind);
  expect(books.find(claimAt("north")).object.status).toMatchObject({
    phase: "Bound",
    allocatedCIDR: "10.3.0.0/28",
  });
});

test("a tenant takes of his own pools and of those shared with him; of all others he learns nothing", () => {
  const books = new PlannedBooks();
  const shared = { visibility: "shared", allowedProjects: ["beta"] } as const;
  books.write("create", poolAt("alpha", "own"), { cidr: "10.1.0.0/24" });
  books.write("create", poolAt("alpha", "common"), { cidr: "10.2.0.0/24", ...shared });
  books.write("create", poolAt("beta", "own"), { cidr: "10.3.0.0/24" });
  const claim = (name: string, projectRef?: string, project = "beta") => {
    const identity: Identity<"claims"> = claimAt(`${name}-${projectRef}`, project);
    const refusal = books.write(
      "create",
      identity,
      { prefixLength: 28, poolRef: { name, projectRef } },
      { project },
    );
    return refusal ?? books.find(identity).object.status.allocatedCIDR;
  };
  expect(claim("own")).toBe("10.3.0.0/28");
  expect(claim("common")).toBe("10.2.0.0/28");
  const [allocation] = [...books.books.all("allocations").values()].filter(
    ({ object }) => object.spec.poolRef.name === "common",
  );
  expect(allocation?.object.spec.poolRef).toEqual({ name: "common", projectRef: "alpha" });
  books.write("create", poolAt("", "common"), { cidr: "10.4.0.0/24", ...shared });
  // The platform's own pool goes before those that other projects share.
  books.delete(claimAt("common-undefined", "beta"));
  expect(claim("common")).toBe("10.4.0.0/28");
  const forbidden = (name: string) => ({
    refused: "forbidden",
    message: `project beta may not use a pool ${name}, or there is none; set spec.waitForPool: true to wait for it`,
  });
  expect(claim("own", "alpha")).toEqual(forbidden("own"));
  expect(claim("none")).toEqual(forbidden("none"));
  expect(claim("common", undefined, "gamma")).toMatchObject({ refused: "forbidden" });
});

test.each<[Strategy, string]>([
  ["FirstFit", "10.0.0.0/28"],
  ["BestFit", "10.0.1.16/28"],
])("%s puts a block where it says", (strategy, expected) => {
  const books = new PlannedBooks();
  books.pool("p", { cidr: "10.0.0.0/23", allocation: { strategy } });
  // Leaves 10.0.0.0/25 and, tighter, 10.0.1.16/28 free among others.
  for (const [index, address] of ["10.0.0.128/25", "10.0.1.0/28", "10.0.1.32/27"].entries())
    expect(books.claim(`c${index}`, { poolRef, address })).toBeUndefined();
  expect(books.blockFor("next", { poolRef, prefixLength: 28 })).toBe(expected);
});

test("LeastUtilized takes of the emptiest range or child that has room", () => {
  const books = new PlannedBooks();
  const allocation = { strategy: "LeastUtilized" } as const;
  books.pool("vips", { cidrs: ["10.1.0.0/30", "10.2.0.0/29"], allocation });
  const next = (index: number) => books.blockFor(`v${index}`, { poolRef: { name: "vips" } });
  expect([0, 1, 2, 3].map(next)).toEqual([
    "10.1.0.1/32",
    "10.2.0.1/32",
    "10.2.0.2/32",
    "10.2.0.3/32",
  ]);
  books.pool("p", { cidr: "10.3.0.0/16", allocation });
  for (const name of ["one", "two"]) books.pool(name, { parentPoolRef: poolRef, prefixLength: 24 });
  const blocks = ["a", "b", "c"].map((name) => books.blockFor(name, { poolRef, prefixLength: 25 }));
  expect(blocks).toEqual(["10.3.0.0/25", "10.3.1.0/25", "10.3.0.128/25"]);
  expect(books.find(poolAt("", "two")).object.status.capacity.allocated).toBe(128);
});

test("an allocation goes with its claim, or stays until somebody deletes it", () => {
  const books = new PlannedBooks();
  books.pool("p", { cidr: "10.0.0.0/31" });
  for (const [name, reclaimPolicy] of [
    ["gone", "Delete"],
    ["kept", "Retain"],
  ] as const)
    expect(books.claim(name, { poolRef, prefixLength: 32, reclaimPolicy })).toBeUndefined();
  const allocations = () => [...books.books.all("allocations").values()];
  const [gone, kept] = allocations();
  expect(gone?.name).toMatch(/^gone-[0-9a-f]{5}$/);
  expect(gone && books.delete(gone)).toMatchObject({ refused: "unsupported" });
  for (const name of ["gone", "kept"]) books.delete(claimAt(name));
  expect(allocations()).toEqual([expect.objectContaining({ name: kept?.name })]);
  expect(allocations()[0]?.object.spec.claimRef).toBeUndefined();
  expect(books.find(poolAt("", "p")).object.status.capacity).toMatchObject({ available: 1 });
  expect(kept && books.delete(kept)).toBeUndefined();
  expect(books.find(poolAt("", "p")).object.status.capacity).toMatchObject({ available: 2 });
});

test("of a claim only labels, policy and end may change", () => {
  const books = new PlannedBooks();
  books.pool("p", { cidr: "10.0.0.0/24" });
  const spec = { poolRef, prefixLength: 28 };
  books.claim("c", spec);
  const change = (next: ClaimSpec) => books.write("replace", claimAt("c"), next);
  expect(change({ ...spec, prefixLength: 27 })?.message).toBe("spec.prefixLength is immutable");
  const before = books.find(claimAt("c"));
  expect(change(spec)).toBeUndefined();
  expect(books.find(claimAt("c"))).toBe(before);
  expect(change({ ...spec, reclaimPolicy: "Retain" })).toBeUndefined();
  expect(books.find(claimAt("c")).object.metadata.generation).toBe(2);
});
