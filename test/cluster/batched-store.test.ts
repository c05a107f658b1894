// Concurrent reads and transactions share requests, and each gets the answer that it would get alone.

import { randomUUID } from "node:crypto";
import { expect, test } from "vitest";
import { batched } from "#cluster/batched-store.ts";
import type { Transaction } from "#cluster/store.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";

const KEYS = Array.from({ length: 100 }, (_, at) => `/key/${at}`);
const create = (key: string, value = key): Transaction => ({
  id: randomUUID(),
  conditions: [
    { key: "/fence", is: "absent" },
    { key, is: "absent" },
  ],
  changes: [{ key, value }],
});

test("100 transactions and 100 reads take two requests each", async () => {
  await using cluster = await smallCluster();
  const { store } = batched(cluster.central);
  const outcomes = await Promise.all(KEYS.map((key) => store.transaction(create(key))));
  expect(new Set(outcomes.map((one) => one.made && one.revision)).size).toBe(2);

  const real = cluster.central.store;
  const get = real.get.bind(real);
  let reads = 0;
  real.get = (keys) => (reads++, get(keys));
  const found = await Promise.all(KEYS.map((key) => store.get(["/fence", key])));
  expect(found).toEqual(
    outcomes.map((one, at) => [
      undefined,
      { key: KEYS[at], value: KEYS[at], revision: one.made && one.revision },
    ]),
  );
  expect(reads).toBe(2);
});

test("transactions share a change that is the same in all, and no other", async () => {
  await using cluster = await smallCluster();
  const { store } = batched(cluster.central);
  const marking = (key: string, value: string): Transaction => ({
    ...create(key),
    changes: [...create(key).changes, { key: "/mark", value }],
  });
  const same = await Promise.all(
    KEYS.slice(0, 50).map((key) => store.transaction(marking(key, "same"))),
  );
  expect(new Set(same.map((one) => one.made && one.revision))).toEqual(
    new Set([(await store.get(["/mark"]))[0]!.revision]),
  );
  const others = await Promise.all(["/a", "/b"].map((key) => store.transaction(marking(key, key))));
  expect(new Set(others.map((one) => one.made && one.revision)).size).toBe(2);
  // Equal rivals depend on the key that they change.
  const rivals = await Promise.all([1, 2].map(() => store.transaction(create("/c"))));
  expect(rivals.filter(({ made }) => made)).toHaveLength(1);
});

test("a failed condition stops only its own transaction, and one of two rivals wins", async () => {
  await using cluster = await smallCluster();
  const { store } = batched(cluster.central);
  await cluster.put("/taken", "before");
  const all = [create("/a"), create("/taken"), create("/b", "first"), create("/b", "second")];
  const [a, taken, ...rivals] = await Promise.all(all.map((one) => store.transaction(one)));
  expect([a, taken]).toMatchObject([{ made: true }, { seen: [undefined, { value: "before" }] }]);
  expect(rivals.filter(({ made }) => made)).toHaveLength(1);
  expect(await store.get(["/b"])).toMatchObject([{ value: rivals[0]!.made ? "first" : "second" }]);
});

test("a failed request rejects its callers, and the next one is sent", async () => {
  await using cluster = await smallCluster();
  const [real, { store }] = [cluster.central.store, batched(cluster.central)];
  const get = real.get.bind(real);
  real.get = () => Promise.reject(new Error("away"));
  const failed = await Promise.allSettled([store.get(["/a"]), store.get(["/b"])]);
  expect(failed.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  real.get = get;
  expect(await store.get(["/a"])).toEqual([undefined]);
});
