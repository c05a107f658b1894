// why --cluster with names, and with addresses that no node has.

import { expect, test } from "vitest";
import { settle } from "#cluster/settle.ts";
import { poolAt } from "#core/ipam/identity.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { systemClock } from "#service/system-clock.ts";
import { claimAt } from "#test/kit/books.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { runHere } from "./run-here.ts";

test("why --cluster follows a name from the company's pool down to the lease", async () => {
  await using cluster = await smallCluster();
  const run = (line: string) => runHere([...line.split(" "), "--store", cluster.address]);
  const trouble = (error: Error) => expect.fail(error.message);
  await using books = await openBooks(cluster.central, { clock: systemClock, trouble });
  const create = { verb: "create", actor: { project: undefined } } as const;
  const company = { spec: { cidr: "10.0.0.0/8" } };
  await books.submit({ ...create, identity: poolAt("", "company"), wanted: company });
  const spec = { poolRef: { name: "company" }, prefixLength: 16 };
  for (const name of ["web", "vms"])
    await books.submit({ ...create, identity: claimAt(name), wanted: { spec } });
  expect(await run("cluster init --parent 10.0.0.0/16")).toMatchObject({ code: 5 });
  expect(await run("cluster init --claim shop")).toMatchObject({ code: 4 });
  expect(await run("cluster init --claim vms")).toMatchObject({ code: 0 });
  await cluster.join("a", "10.1.7.0/24");
  await cluster.lease("10.1.7.2", "a", { name: "shop/db-0", mac: "52:54:00:00:00:01" });

  const why = async (subject: string) => (await run(`why --cluster ${subject}`)).out;
  for (const subject of ["db-0", "shop/db-0", "52:54:00:00:00:01"])
    expect(await why(subject)).toMatch(/10\.1\.7\.2.*company.*vms.*10\.1\.7\.0\/24 of a/s);
  expect(await why("a")).toContain("a has 10.1.7.0/24");
  expect(await why("web")).toContain("web has 10.0.0.0/16");
  expect(await why("10.0.0.9")).toMatch(/web has.*claimed/s);
  expect(await why("10.9.0.9")).toContain("not allocated by pool company");
  expect(await why("172.20.0.9")).toContain("outside every pool");
});

test("why --cluster does not call the addresses of a refused machine free", async () => {
  await using cluster = await smallCluster();
  const run = (line: string) => runHere([...line.split(" "), "--store", cluster.address]);
  await run("cluster init --parent 10.1.0.0/16");
  const { store, keys } = cluster.central;
  const value = JSON.stringify({ node: "a", instance: "second", blocks: ["10.1.7.0/24"] });
  await settle(store, [], [{ key: keys.unregistered("broker"), value }]);
  expect((await run("why --cluster 10.1.7.9")).out).toContain("may be in use on a (unregistered)");
  expect((await run("why --cluster 10.1.8.9")).out).toContain("free, according to the store");
});
