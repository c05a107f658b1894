// Copies of an embedded store: whole while it is written to, and put in its place without giving a revision twice.

import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { put } from "#test/kit/central-client.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { runHere } from "./run-here.ts";

async function world() {
  const folder = await temporaryFolder();
  const path = join(folder.path, "store");
  const copy = join(folder.path, "copy");
  const surroundings = { clock: systemClock, trouble: console.error };
  return {
    path,
    copy,
    open: async (at = path) => (await openCentralStore(`embedded:${at}`, surroundings)).store,
    run: (verb: string, ...more: string[]) =>
      runHere(["store", verb, copy, "--store", `embedded:${path}`, ...more]),
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
}

test("a restored store has what the copy has, and goes on behind every revision that was told", async () => {
  await using here = await world();
  const store = await here.open();
  const revision = await put(store, "/kept", "ü\t\n");
  const session = await store.session(30);
  const changes = [{ key: "/held", value: "", session }];
  await store.transaction({ id: "held", conditions: [], changes });
  expect(await here.run("backup")).toEqual({ code: 0, out: "", err: "" });
  const last = await put(store, "/lost");
  const refused = await here.run("restore", "--yes");
  expect(refused.err).toContain(`process ${process.pid}`);
  await store[Symbol.asyncDispose]();

  const dry = await here.run("restore", "--dry-run");
  expect(dry.out).toMatch(/^dry run: nothing is changed\nkeys: 3 → 2, of a copy made /);
  expect(await here.run("restore")).toMatchObject({ code: 5 });
  const { code, err } = await here.run("restore", "--yes");
  expect(code).toBe(0);
  const aside = /kept as (.*)\n/.exec(err)?.[1];
  await using before = await here.open(aside);
  expect(await before.get(["/lost"])).toMatchObject([{ revision: last }]);

  await using again = await here.open();
  expect(await again.get(["/kept", "/lost"])).toEqual([
    { key: "/kept", value: "ü\t\n", revision },
    undefined,
  ]);
  expect(await again.get(["/held"])).toMatchObject([{ key: "/held" }]);
  expect(await put(again, "/next")).toBeGreaterThan(last);
});

test("a copy is made while others write, and each is one moment of the store", async () => {
  await using here = await world();
  await using store = await here.open();
  let isOver = false;
  const writing = (async () => {
    for (let index = 0; !isOver; index++) {
      const changes = ["/a", "/b"].map((key) => ({ key, value: `${index}` }));
      await store.transaction({ id: `${index}`, conditions: [], changes });
    }
  })();
  for (let copies = 0; copies < 20; copies++) {
    await put(store, "/told", `${copies}`);
    expect(await here.run("backup")).toMatchObject({ code: 0 });
    const text = await readFile(here.copy, "utf8");
    const valueOf = (key: string) =>
      new RegExp(`^key "${key}"\t\\["\\d+","(\\d+)"`, "m").exec(text)?.[1];
    expect(valueOf("/told")).toBe(`${copies}`);
    expect(valueOf("/a")).toBe(valueOf("/b"));
  }
  isOver = true;
  await writing;
});

test("what is no whole store or copy is refused, and what is there stays", async () => {
  await using here = await world();
  expect((await here.run("backup")).err).toContain("no store is there");
  await (async () => {
    await using store = await here.open();
    await put(store, "/a");
  })();
  await here.run("backup");
  const copy = await readFile(here.copy, "utf8");
  await rm(join(here.path, "contents"));
  expect((await here.run("backup")).err).toContain("it is damaged");
  expect(await readFile(here.copy, "utf8")).toBe(copy);
  await writeFile(here.copy, copy.slice(1));
  expect((await here.run("restore", "--yes")).err).toContain("no copy of a cocoon-net store");
  await writeFile(here.copy, copy);
  expect(await here.run("restore", "--yes")).toMatchObject({
    code: 0,
    out: expect.stringContaining("the store is damaged → 1,"),
  });
  await using store = await here.open();
  expect(await store.get(["/a"])).toMatchObject([{ key: "/a" }]);
});
