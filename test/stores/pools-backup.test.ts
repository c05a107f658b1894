// Backups of the pools move between all kinds of store, show one moment, and are never half in force.

import { join } from "node:path";
import { expect, test } from "vitest";
import type { CentralStore } from "#cluster/central-store.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { readPoolRecords, replacePools, snapshotPools } from "#cluster/pools-backup.ts";
import { openBooks } from "#serve/books/open-books.ts";
import type { Objects } from "#serve/objects.ts";
import { systemClock } from "#service/system-clock.ts";
import { runHere } from "#test/cli/run-here.ts";
import { cidrOf, claimAt, createClaim, createPool, remove } from "#test/kit/books.ts";
import { testCluster } from "#test/kit/central-store.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { startRedis } from "#test/kit/redis-server.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const surroundings = { clock: systemClock, trouble: console.error };
const ONE = { poolRef: { name: "main" }, prefixLength: 32 };

async function fill(objects: Objects, claims: number) {
  await createPool(objects, "main", { cidr: "10.1.0.0/16" });
  await Promise.all(
    Array.from({ length: claims }, (_, index) => createClaim(objects, `c${index}`, ONE)),
  );
}

test("pools move from the embedded store to etcd, to Redis and back", async () => {
  await using undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const open = async (address: string) => {
    const central = await openCentralStore(address, surroundings);
    undo.use(central.store);
    return { central, objects: undo.use(await openBooks(central, surroundings)) };
  };
  const store = (verb: string, address: string, ...flags: string[]) =>
    runHere(["store", verb, join(path, "backup"), "--store", address, ...flags]);
  const embedded = `embedded:${path}/first`;
  const first = await open(embedded);
  // More than a page, and enough for the embedded store to compress its values.
  await fill(first.objects, 1_024);
  await createClaim(first.objects, "waiting", { poolRef: { name: "later" }, waitForPool: true });
  const expected = await readPoolRecords(first.central);
  expect(await store("backup", embedded)).toEqual({ code: 0, out: "", err: "" });
  for (const source of [
    `etcd://${undo.use(await startEtcd()).members[0].address}/site`,
    `redis://127.0.0.1:${undo.use(await startRedis()).port}`,
  ]) {
    const { central, objects } = await open(source);
    await createPool(objects, "replaced", { cidr: "10.1.0.0/24" });
    expect(await store("restore", source)).toMatchObject({ code: 5 });
    expect(await store("restore", source, "--yes")).toMatchObject({ code: 0 });
    expect(await readPoolRecords(central)).toEqual(expected);
    expect(await store("backup", source)).toMatchObject({ code: 0 });
    expect(cidrOf(await createClaim(objects, "next", ONE))).toBe("10.1.4.0/32");
    expect(await objects.check()).toMatchObject([{ state: "ok" }]);
  }
  expect(await store("restore", `embedded:${path}/last`)).toMatchObject({ code: 0 });
  const last = await open(`embedded:${path}/last`);
  expect(await readPoolRecords(last.central)).toEqual(expected);
  expect(cidrOf(await createClaim(last.objects, "next", ONE))).toBe("10.1.4.0/32");
});

test("a backup includes the changes made between its pages", async () => {
  await using central = await testCluster("none");
  await using objects = await openBooks(central, surroundings);
  await fill(objects, 2);
  const range: CentralStore["store"]["range"] = async (prefix, options) => {
    if (prefix.endsWith("/allocs/")) {
      await remove(objects, claimAt("c0"));
      await createClaim(objects, "late", ONE);
    }
    return central.store.range(prefix, options);
  };
  expect(await snapshotPools({ ...central, store: { ...central.store, range } })).toEqual(
    await readPoolRecords(central),
  );
});

test("after an interrupted restore, servers allocate nothing until it is repeated", async () => {
  await using source = await testCluster("none");
  await using original = await openBooks(source, surroundings);
  await fill(original, 100);
  const records = await snapshotPools(source);
  await using central = await testCluster("none");
  await using objects = await openBooks(central, surroundings);
  let left = 2;
  const transaction: CentralStore["store"]["transaction"] = (one) =>
    left-- > 0 ? central.store.transaction(one) : Promise.reject(new Error("killed"));
  await expect(
    replacePools({ ...central, store: { ...central.store, transaction } }, records),
  ).rejects.toThrow("killed");
  await expect(createClaim(objects, "next", ONE)).rejects.toThrow("has not finished");
  await expect(snapshotPools(central)).rejects.toThrow("has not finished");
  await replacePools(central, records);
  expect(cidrOf(await createClaim(objects, "next", ONE))).toBe("10.1.0.100/32");

  await using withNodes = await testCluster();
  await expect(replacePools(withNodes, records)).rejects.toThrow("10.1.0.0/16 overlaps");
});
