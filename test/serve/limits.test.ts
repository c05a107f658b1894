// Requests that the store could not take are refused one by one, and harm nobody who asks in the same moment.

import { expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { MAX_VALUE } from "#cluster/store.ts";
import { poolAt } from "#core/ipam/identity.ts";
import { openBooks } from "#serve/books/open-books.ts";
import {
  cidrOf,
  claimAt,
  create,
  createClaim,
  createPool,
  itemOf,
  refusalOf,
} from "#test/kit/books.ts";
import { testCluster } from "#test/kit/central-store.ts";

const trouble = (error: Error): never => {
  throw error;
};

test("names and texts that no entry can have are refused", async () => {
  await using cluster = await testCluster("none");
  await using books = await openBooks(cluster, { clock: systemClock, trouble });
  await createPool(books, "main", { cidr: "10.0.0.0/16" });
  const spec = { poolRef: { name: "main" }, prefixLength: 32 };
  const long = "x".repeat(250);
  const bad = [
    claimAt("a/b"),
    claimAt(""),
    claimAt("a", "-"),
    { ...claimAt(long, long), namespace: long },
    { ...claimAt("a"), namespace: "" },
  ].map((identity) => create(books, identity, spec));
  const labels = { big: "ü".repeat(MAX_VALUE / 2) };
  const answers = await Promise.all([
    ...bad,
    createClaim(books, "big", spec, { labels }),
    createClaim(books, "good", spec),
  ]);
  expect(answers.slice(0, -1).map((answer) => refusalOf(answer).refused)).toEqual(
    Array.from({ length: 6 }, () => "invalid"),
  );
  expect(answers.slice(-1).map(cidrOf)).toEqual(["10.0.0.0/32"]);
});

test("large objects that come together go in several transactions", async () => {
  await using cluster = await testCluster("none");
  await using books = await openBooks(cluster, { clock: systemClock, trouble });
  const labels = { big: "x".repeat(60_000) };
  const pools = Array.from({ length: 40 }, (_, index) =>
    create(books, poolAt(`p${index}`, "main"), { cidr: "10.0.0.0/16" }, { labels }),
  );
  const versions = (await Promise.all(pools)).map((answer) => itemOf(answer).version >> 8n);
  expect(new Set(versions).size).toBeGreaterThan(1);
  expect(books.list("pools").items).toHaveLength(40);
});

test("a pool of 65,536 single addresses has a record of one page", async () => {
  await using cluster = await testCluster("none");
  await using books = await openBooks(cluster, { clock: systemClock, trouble });
  await createPool(books, "main", { cidrs: ["10.0.0.0/16"] });
  const claims = Array.from({ length: 500 }, (_, index) =>
    createClaim(books, `c${index}`, { poolRef: { name: "main" } }),
  );
  expect(new Set((await Promise.all(claims)).map(cidrOf)).size).toBe(500);
  const [entry] = await cluster.store.get([`${cluster.keys.root}/pools/-/main`]);
  expect(entry?.value.length).toBeLessThan(1_000);
});
