// What the books tell when the store or another server does not do what was planned.

import { expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Store } from "#cluster/store.ts";
import { BrokerError } from "#core/errors.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { cidrOf, createClaim, createPool, refusalOf, remove } from "#test/kit/books.ts";
import { put, putting } from "#test/kit/central-client.ts";
import { testCluster } from "#test/kit/central-store.ts";
import { poolAt } from "#core/ipam/identity.ts";

const surroundings = { clock: systemClock, trouble: () => undefined };
const spec = { poolRef: { name: "main" }, prefixLength: 32 };
const withStore = (central: CentralStore, part: Partial<Store>): CentralStore => ({
  ...central,
  store: { ...central.store, ...part },
});

test("guards that somebody deleted are made anew", async () => {
  await using cluster = await testCluster("none");
  await using books = await openBooks(cluster, surroundings);
  await createPool(books, "main", { cidr: "10.0.0.0/24" });
  await cluster.store.transaction({
    id: "by hand",
    conditions: [],
    changes: ["pools", "latest"].map((guard) => ({ key: `${cluster.keys.root}/guards/${guard}` })),
  });
  await put(cluster.store, `${cluster.keys.root}/guards/other`);
  await createPool(books, "next", { cidr: "10.0.1.0/24" });
  expect(books.list("pools").items).toHaveLength(2);
});

test("an allocation that names no pool makes no sense", async () => {
  await using cluster = await testCluster("none");
  await using books = await openBooks(cluster, surroundings);
  await createPool(books, "main", { cidr: "10.0.0.0/24" });
  await createClaim(books, "a", spec);
  const { entries } = await cluster.store.range(`${cluster.keys.root}/allocs/`, { limit: 9 });
  const { from, ...rest } = JSON.parse(entries[0]?.value ?? "") as { from: string };
  expect(from).toBe("pools/-/main");
  await put(cluster.store, entries[0]?.key ?? "", JSON.stringify(rest));
  await using later = await openBooks(cluster, surroundings);
  expect(refusalOf(await createClaim(later, "b", spec)).refused).toBe("occupied");
});

test("a pool of which a broken entry has addresses cannot be given up", async () => {
  await using cluster = await testCluster("none");
  {
    await using books = await openBooks(cluster, surroundings);
    await createPool(books, "main", { cidr: "10.0.0.0/24" });
    await createClaim(books, "a", spec);
  }
  const { entries } = await cluster.store.range(`${cluster.keys.root}/allocs/`, { limit: 9 });
  await put(cluster.store, entries[0]?.key ?? "", entries[0]?.value.replace("10.0.0.0/32", "?"));
  await using later = await openBooks(cluster, surroundings);
  expect(refusalOf(await remove(later, poolAt("", "main"))).refused).toBe("occupied");
});

test("nobody can make a pool where a broken virtual address may lie", async () => {
  await using cluster = await testCluster("none");
  await put(cluster.store, `${cluster.keys.root}/vips/-/v`, "{");
  await using books = await openBooks(cluster, surroundings);
  expect(refusalOf(await createPool(books, "main", { cidr: "10.0.0.0/24" })).refused).toBe(
    "occupied",
  );
});

test("nobody is refused for what another request was planned to take and did not", async () => {
  await using cluster = await testCluster("none");
  let round = 0;
  const central = withStore(cluster, {
    async transaction(transaction) {
      if (!transaction.changes.some(({ key }) => key.endsWith("/a")))
        return cluster.store.transaction(transaction);
      round++;
      if (round === 1) {
        // Somebody else changes the pool meanwhile.
        const [main] = await cluster.store.get([`${cluster.keys.root}/pools/-/main`]);
        await cluster.store.transaction({
          ...putting(main?.key ?? "", main?.value),
          changes: [
            { key: main?.key ?? "", value: main?.value ?? "" },
            { key: `${cluster.keys.root}/guards/latest`, value: "{}" },
          ],
        });
        return cluster.store.transaction(transaction);
      }
      throw new BrokerError("store-unavailable", "nobody is there");
    },
  });
  await using books = await openBooks(central, surroundings);
  await createPool(books, "main", { cidr: "10.0.0.0/32" });
  const [a, b] = await Promise.allSettled([
    createClaim(books, "a", spec),
    createClaim(books, "b", spec),
  ]);
  expect(a.status).toBe("rejected");
  expect(b.status === "fulfilled" && cidrOf(b.value)).toBe("10.0.0.0/32");
});
