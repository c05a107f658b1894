// A server knows what it wrote itself without reading it; another one reads the same.

import { expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { poolAt } from "#core/ipam/identity.ts";
import type { Kind } from "#core/ipam/objects.ts";
import { openBooks } from "#serve/books/open-books.ts";
import type { Objects } from "#serve/objects.ts";
import { OPERATOR, claimAt, create, createClaim, createPool, remove } from "#test/kit/books.ts";
import { testCluster } from "#test/kit/central-store.ts";

const KINDS: readonly Kind[] = ["pools", "claims", "allocations", "vips"];
const surroundings = { clock: systemClock, trouble: () => undefined };

/** To the last field: one that is there and undefined is another. */
const seenBy = (books: Objects) => KINDS.map((kind) => books.list(kind).items);

test("what a server has written is to it as to one that reads it from the store", async () => {
  await using cluster = await testCluster("none");
  await using books = await openBooks(cluster, surroundings);
  await createPool(books, "main", { cidr: "10.0.0.0/16" }, { labels: { site: "a" } });
  await createPool(books, "child", { parentPoolRef: { name: "main" }, prefixLength: 24 });
  await createPool(books, "front", { addresses: ["10.9.0.1/32"] });
  await createPool(books, "six", { cidr: "2001:db8::/64" });
  for (const name of ["a", "b"])
    await createClaim(books, name, { poolRef: { name: "child" }, prefixLength: 28 });
  const six = { poolRef: { name: "six" }, prefixLength: 80 };
  await createClaim(books, "kept", { ...six, reclaimPolicy: "Retain" });
  await createClaim(books, "waits", { poolSelector: { matchLabels: { site: "b" } } });
  const vip = { kind: "vips", project: "", namespace: "", name: "web" } as const;
  await create(books, vip, { poolRef: { name: "front" } }, { requestId: "once" });
  for (const name of ["a", "kept"]) await remove(books, claimAt(name));
  await books.submit({
    verb: "replace",
    actor: OPERATOR,
    identity: poolAt("", "main"),
    wanted: { spec: { cidr: "10.0.0.0/16" }, labels: undefined },
  });
  await using other = await openBooks(await cluster.another(), surroundings);
  expect(seenBy(books).map(({ length }) => length)).toEqual([4, 2, 3, 1]);
  expect(seenBy(books)).toStrictEqual(seenBy(other));
});

test("claims that are made together each have a version of their own, and watchers hear of all", async () => {
  await using cluster = await testCluster("none");
  await using books = await openBooks(cluster, surroundings);
  await createPool(books, "main", { cidr: "10.0.0.0/16" });
  const { version } = books.list("claims");
  const names = Array.from({ length: 8 }, (_, index) => `together-${index}`);
  await Promise.all(
    names.map((name) => createClaim(books, name, { poolRef: { name: "main" }, prefixLength: 28 })),
  );
  const versions = KINDS.flatMap((kind) => books.list(kind).items.map((item) => item.version));
  expect(new Set(versions).size).toBe(versions.length);
  const heard = new Set<string>();
  for await (const changes of books.watch(version, AbortSignal.timeout(10_000))) {
    if (changes === "expired") throw new Error("the watcher was told to begin anew");
    for (const { after } of changes) if (after?.kind === "claims") heard.add(after.name);
    if (heard.size === names.length) break;
  }
  expect([...heard].toSorted()).toEqual(names);
});
