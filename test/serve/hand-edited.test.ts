// What people wrote into the store themselves: entries that make no sense, and nodes of a cluster beside the pools.

import { expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { BrokerError } from "#core/errors.ts";
import { poolAt } from "#core/ipam/identity.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { cidrOf, claimAt, createClaim, createPool, refusalOf, remove } from "#test/kit/books.ts";
import { put } from "#test/kit/central-client.ts";
import { testCluster } from "#test/kit/central-store.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const spec = { poolRef: { name: "main" }, prefixLength: 32 };

function openTold(central: CentralStore) {
  const troubles: BrokerError[] = [];
  const trouble = (error: BrokerError) => void troubles.push(error);
  return { troubles, opening: openBooks(central, { clock: systemClock, trouble }) };
}

test("a broken allocation is named and skipped; its pool gives nothing until it is corrected", async () => {
  await using cluster = await testCluster("none");
  const { opening, troubles } = openTold(cluster);
  await using books = await opening;
  for (const [index, name] of ["main", "other"].entries())
    await createPool(books, name, { cidr: `10.0.${index}.0/24` });
  await createClaim(books, "a", spec);
  await createClaim(books, "b", spec);
  const [allocation] = books.list("allocations").items;
  const key = `${cluster.keys.root}/allocs/-/default/${allocation?.name}`;
  const [entry] = await cluster.store.get([key]);
  await put(cluster.store, key, entry?.value.replace("10.0.0.0/32", "10.0.0.x"));
  await waitFor(() => books.list("allocations").items.length === 1, { what: "the edit" });
  expect(troubles.map(({ message }) => message)).toEqual([
    expect.stringContaining(`${key} is invalid: status.allocatedCIDR`),
  ]);
  // After a restart too, when nobody knows any more what the entry was.
  await using later = await openTold(cluster).opening;
  for (const server of [books, later])
    expect(refusalOf(await createClaim(server, "c", spec))).toMatchObject({
      refused: "occupied",
      message: expect.stringContaining("is invalid"),
    });
  expect(refusalOf(await remove(books, claimAt("a"))).refused).toBe("occupied");
  expect(cidrOf(await createClaim(books, "d", { ...spec, poolRef: { name: "other" } }))).toBe(
    "10.0.1.0/32",
  );
  expect(cidrOf(await remove(books, claimAt("b")))).toBe("10.0.0.1/32");
  await put(cluster.store, key, entry?.value);
  await waitFor(() => books.list("allocations").items.length === 2, { what: "the correction" });
  expect(cidrOf(await createClaim(books, "c", spec))).toBe("10.0.0.1/32");
});

test("nobody can make a pool where a broken one may lie", async () => {
  await using cluster = await testCluster("none");
  await put(cluster.store, `${cluster.keys.root}/pools/-/main`, "{");
  await using books = await openTold(cluster).opening;
  for (const name of ["main", "other"])
    expect(refusalOf(await createPool(books, name, { cidr: "10.0.0.0/24" })).refused).toBe(
      "occupied",
    );
});

test("the cluster's ranges and nodes are pools and objects that follow it, and give nothing here", async () => {
  await using cluster = await testCluster();
  const { store, keys } = cluster;
  await using books = await openTold(cluster).opening;
  const status = (name: string) => books.find(poolAt("", name))?.object.status;
  expect(status("cluster")?.capacity).toEqual({ total: 65_536, allocated: 0, available: 65_536 });
  const record = {
    instance: "i-1",
    epoch: 2,
    size: 253,
    used: 3,
    lastSeen: "2026-01-02T03:04:05Z",
  };
  await put(store, `${keys.blocks()}0a010300-24`, '{"node":"n1","epoch":2}');
  await put(store, keys.nodes("n1"), JSON.stringify(record));
  await put(store, keys.sessions("n1"), "{}");
  const node = () => books.find({ kind: "nodes", project: "", namespace: "", name: "n1" });
  await waitFor(() => node()?.object.status.phase === "Ready", { what: "the node" });
  expect(node()?.object).toMatchObject({ spec: { subnets: ["10.1.3.0/24"] }, status: { used: 3 } });
  expect(status("node-n1")).toMatchObject({
    allocatedCIDR: "10.1.3.0/24",
    capacity: { total: 253, allocated: 3, available: 250 },
  });
  expect(status("cluster")?.capacity.allocated).toBe(256);
  const overlap = await createPool(books, "mine", { cidr: "10.1.0.0/24" });
  expect(refusalOf(overlap).message).toBe("10.1.0.0/24 overlaps 10.1.0.0/16 of pool cluster");
  expect(refusalOf(await createPool(books, "cluster", { cidr: "10.9.0.0/24" })).refused).toBe(
    "unsupported",
  );
  for (const name of ["cluster", "node-n1"]) {
    expect(refusalOf(await remove(books, poolAt("", name))).refused).toBe("unsupported");
    const claim = await createClaim(books, "c", { poolRef: { name }, prefixLength: 32 });
    expect(refusalOf(claim).refused).toBe("unacceptable");
  }
});

test("the check names each entry that was changed by hand, and what to do", async () => {
  await using cluster = await testCluster("none");
  await using books = await openTold(cluster).opening;
  await createPool(books, "main", { cidr: "10.0.0.0/24" });
  for (const name of ["a", "b", "c"]) await createClaim(books, name, spec);
  const detail = "1 pools, 3 claims and 3 allocations agree";
  expect(await books.check()).toEqual([{ check: "books", state: "ok", detail, remedy: "" }]);
  const { root } = cluster.keys;
  const { entries } = await cluster.store.range(`${root}/allocs/`, { limit: 9 });
  const [a, b, c] = entries;
  await put(cluster.store, a?.key ?? "", a?.value.replaceAll("10.0.0.0/32", "10.0.0.1/32"));
  await put(cluster.store, b?.key ?? "", "?");
  await put(cluster.store, c?.key ?? "", c?.value.replaceAll("10.0.0.2/32", "10.9.9.9/32"));
  await waitFor(() => books.list("allocations").items.length === 2, { what: "the edits" });
  const found = await books.check();
  const about = found.map(({ check, detail: told }) => `${check}: ${told}`).join("\n");
  for (const words of [
    "the entry is invalid: it is not JSON",
    "pool main: allocs/-/default/c-",
    "has 10.9.9.9/32, which does not lie in it",
    "both have 10.0.0.1/32",
    "claim default/a: its status names 10.0.0.0/32",
  ])
    expect(about).toContain(words);
  expect(found.every(({ state, remedy }) => state === "problem" && remedy !== "")).toBe(true);
});
