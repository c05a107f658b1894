// Pools of several projects: what is shared keeps others off its addresses, and what is not shared gives them nothing.

import { expect, test } from "vitest";
import { type Identity, poolAt } from "#core/ipam/identity.ts";
import type { ClaimSpec } from "#core/ipam/objects.ts";
import { actorFor } from "#core/ipam/pending.ts";
import { claimAt } from "#test/kit/books.ts";
import { PlannedBooks } from "#test/kit/planned-books.ts";

const SHARED = { visibility: "shared", allowedProjects: ["*"] } as const;
const vipAt = (project: string, name: string): Identity<"vips"> => ({
  kind: "vips",
  project,
  namespace: "",
  name,
});

test("an address by hand in a shared pool is taken of it", () => {
  const books = new PlannedBooks();
  books.pool("shared", { cidrs: ["10.0.0.0/24"], ...SHARED });
  expect(books.write("create", vipAt("b", "v"), { address: "10.0.0.1" })).toBeUndefined();
  expect(books.blockFor("c", { poolRef: { name: "shared" } })).toBe("10.0.0.2/32");
});

test("the emptiest child is one that the claim may have a block of", () => {
  const books = new PlannedBooks();
  const allocation = { strategy: "LeastUtilized" } as const;
  books.pool("shared", { cidr: "10.0.0.0/16", allocation, ...SHARED });
  const child = { parentPoolRef: { name: "shared" }, prefixLength: 24 };
  books.write("create", poolAt("a", "theirs"), child);
  const small = { ...child, allocation: { minPrefixLength: 30 } };
  books.write("create", poolAt("b", "small"), small);
  const spec = { poolRef: { name: "shared" }, prefixLength: 28 };
  books.write("create", claimAt("c", "b"), spec, { project: "b" });
  expect(books.find(claimAt("c", "b")).object.status.allocatedCIDR).toBe("10.0.2.0/28");
});

test("one virtual address does not count twice", () => {
  const books = new PlannedBooks();
  books.pool("six", { cidrs: ["2001:db8::/120"] });
  const spec = { address: "2001:db8::5", ipv6Address: "2001:db8::5" };
  expect(books.write("create", vipAt("", "v"), spec)).toMatchObject({ refused: "invalid" });
});

test("whom only a cluster's roles let through has nothing of the operators' own pools, now or later", () => {
  const books = new PlannedBooks();
  const create = (name: string, spec: ClaimSpec, takesAs?: string) =>
    books.do({
      verb: "create",
      actor: { project: undefined, takesAs },
      identity: claimAt(name),
      wanted: { spec },
    });
  const prefixLength = 28;
  books.pool("open", { cidr: "10.0.0.0/24" });
  expect(create("c1", { poolRef: { name: "open" }, prefixLength }, "")).toBeUndefined();
  expect(
    create("c2", { poolSelector: { matchLabels: { own: "1" } }, prefixLength }, ""),
  ).toBeUndefined();
  books.pool("own", { cidr: "10.1.0.0/24", visibility: "platform" }, { own: "1" });
  const own = { poolRef: { name: "own" }, prefixLength };
  expect(create("c3", own, "")).toMatchObject({ refused: "forbidden" });
  expect(create("c3", { poolRef: { name: "none" } }, "")).toMatchObject({ refused: "missing" });
  const waiting = books.find(claimAt("c2"));
  books.do({ verb: "bind", actor: actorFor(waiting), identity: waiting });
  expect(books.find(claimAt("c2")).object.status.phase).toBe("Pending");
  expect(create("c3", own)).toBeUndefined();
});
