// Servers at different distances from their store, and a store that says nothing any more.

import { setTimeout as delay } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Store } from "#cluster/store.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { cidrOf, claimAt, createClaim, createPool, remove } from "#test/kit/books.ts";
import { testCluster } from "#test/kit/central-store.ts";

const surroundings = { clock: systemClock, trouble: () => undefined };
const spec = { poolRef: { name: "main" }, prefixLength: 32 };
/** Milliseconds to the store: many times what the other server needs for a claim. */
const FAR = 5;

const withStore = (central: CentralStore, part: Partial<Store>): CentralStore => ({
  ...central,
  store: { ...central.store, ...part },
});

test("a server that is far from the store gets of a pool that a near one is always busy with", async () => {
  await using cluster = await testCluster("none");
  const { store } = cluster;
  const far = withStore(cluster, {
    async transaction(transaction) {
      await delay(FAR);
      return store.transaction(transaction);
    },
    async *watch(...about) {
      for await (const one of store.watch(...about)) {
        await delay(FAR);
        yield one;
      }
    },
  });
  await using near = await openBooks(cluster, surroundings);
  await using there = await openBooks(far, surroundings);
  await createPool(near, "main", { cidr: "10.0.0.0/16" });
  let isOver = false;
  const busy = Array.from({ length: 4 }, async (_, writer) => {
    for (let index = 0; !isOver; index++) {
      const name = `${writer}-${index}`;
      await createClaim(near, name, spec);
      await remove(near, claimAt(name));
    }
  });
  try {
    for (const name of ["a", "b", "c"])
      expect(cidrOf(await createClaim(there, name, spec))).toMatch(/^10\.0\./);
  } finally {
    isOver = true;
    await Promise.all(busy);
  }
});

test("nobody waits for ever for a store that tells of no change; what is made is answered", async () => {
  await using cluster = await testCluster("none");
  let [isMute, made] = [false, 0];
  const mute = withStore(cluster, {
    async transaction(transaction) {
      const outcome = await cluster.store.transaction(transaction);
      made++;
      return outcome;
    },
    async *watch(...about) {
      for await (const one of cluster.store.watch(...about)) {
        if (isMute) return;
        yield one;
      }
    },
    range: (...about) => (isMute ? new Promise(() => undefined) : cluster.store.range(...about)),
  });
  const books = await openBooks(mute, surroundings);
  await createPool(books, "main", { cidr: "10.0.0.0/24" });
  [isMute, made] = [true, 0];
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  try {
    const claim = createClaim(books, "a", spec);
    await expect.poll(() => made).toBe(1);
    const read = expect(books.fresh()).rejects.toMatchObject({ code: "store-unavailable" });
    await vi.advanceTimersByTimeAsync(60_000);
    expect(cidrOf(await claim)).toBe("10.0.0.0/32");
    await read;
  } finally {
    vi.useRealTimers();
  }
});
