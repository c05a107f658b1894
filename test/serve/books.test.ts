// The books on the embedded store keep what they keep on every other.

import { systemClock } from "#service/system-clock.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { booksContract } from "#test/contract/books.ts";
import { PLANS } from "#test/contract/claim-writers.ts";
import { testCluster } from "#test/kit/central-store.ts";

booksContract("the embedded store", async () => {
  const cluster = await testCluster("none");
  return {
    open: () => cluster.another(),
    // It belongs to one process.
    async race(plan) {
      const told = ["a", "b", "c", "d"].map(async (name) => {
        const trouble = (error: Error): never => {
          throw error;
        };
        await using books = await openBooks(await cluster.another(), {
          clock: systemClock,
          trouble,
        });
        return await PLANS[plan](books, name);
      });
      return (await Promise.all(told)).flat();
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
});
