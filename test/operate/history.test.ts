// The history's limits, its fairness, and what damage to its files costs.

import { appendFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type HistoryQuery, isAbout } from "#api/history.ts";
import { historyQueryOf } from "#broker/api/operator-routes.ts";
import { createHistoryWriter } from "#broker/history/history-writer.ts";
import { readHistory } from "#broker/history/read-history.ts";
import { DAY } from "#core/time.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const MAX_BYTES = 2 ** 20;
const held = (name: string, since: number) => ({
  ip: "10.0.0.2",
  kind: "guest",
  owner: "guest 02:00:00:00:00:01",
  name,
  since,
  ended: since + 10,
});

async function history() {
  const parent = await temporaryFolder();
  onTestFinished(() => parent[Symbol.asyncDispose]());
  const folder = join(parent.path, "history");
  const clock = { now: Date.now() };
  const lost: string[] = [];
  const open = (maxBytes = MAX_BYTES) =>
    createHistoryWriter(
      { folder, maxBytes, maxAge: 30 * DAY },
      () => clock.now,
      (why) => lost.push(why),
    );
  const files = () => readdirSync(folder).map((name) => join(folder, name));
  const names = async (query: HistoryQuery = {}) =>
    (await readHistory(folder, query, [])).holdings.map(({ name }) => name);
  return { folder, clock, lost, open, writer: open(), files, names };
}

test.each([
  ["one noisy client displaces only itself", () => "tap9", ["quiet"]],
  ["many clients displace the oldest", String, []],
])("%s, and the size limit holds", async (_, clientOf, kept) => {
  const { writer, files, names } = await history();
  writer.add("holdings", held("quiet", 0), "tap1");
  for (let number = 1; number <= 12_000; number++)
    writer.add("holdings", held(`vm-${number}`, number), clientOf(number));
  await writer.flush();
  expect(await names({ subject: "quiet" })).toEqual(kept);
  expect(await names({ limit: 2 })).toEqual(["vm-11999", "vm-12000"]);
  expect(files().reduce((sum, path) => sum + statSync(path).size, 0)).toBeLessThan(MAX_BYTES);
  expect(new Set(files().map((path) => statSync(path).mode & 0o777))).toEqual(new Set([0o600]));
});

test("twelve digits are a name or container ID first, and then a MAC", async () => {
  const { writer, names } = await history();
  writer.add("holdings", { ...held("db", 0), mac: "52:54:00:12:34:ab" });
  writer.add("holdings", { ...held("web", 1), mac: "52:54:00:12:34:57" });
  writer.add("holdings", { ...held("pod", 2), owner: "container 525400123457ffff eth0 (net)" });
  await writer.flush();
  expect(await names({ subject: "5254001234AB" })).toEqual(["db"]);
  expect(await names({ subject: "525400123457" })).toEqual(["pod"]);
  expect(await names({ subject: "52-54-00-12-34-57" })).toEqual(["web"]);
});

test.each(["1767225600000", "2026-01-01T00:00:00Z", "2026-01-01T08:00:00.000+08:00"])(
  "the API reads the time %s",
  (time) => expect(historyQueryOf(new URLSearchParams(`at=${time}`)).at).toBe(Date.UTC(2026, 0)),
);

test("entries go after 30 days, and all go when the history is turned off", async () => {
  const { writer, clock, names, open, files } = await history();
  for (const name of ["old", "middle", "new"]) {
    writer.add("holdings", held(name, clock.now));
    await writer.flush();
    clock.now += 16 * DAY;
  }
  expect(await names()).toEqual(["middle", "new"]);
  clock.now = Date.now();
  await open(0).flush();
  expect(files()).toEqual([]);
});

test("a torn line costs only itself, and an address has one holder at the moment it changes hands", async () => {
  const { writer, open, files, names } = await history();
  writer.add("holdings", held("first", 10));
  await writer.flush();
  appendFileSync(files()[0] ?? "", 'null\n\0\0\0\n{"ip":"10.');
  const restarted = open();
  restarted.add("holdings", held("second", 20));
  await restarted.flush();
  expect(await Promise.all([9, 10, 20, 30].map((at) => names({ at })))).toEqual([
    [],
    ["first"],
    ["second"],
    [],
  ]);
});

test("a folder that cannot be written is reported, and writing resumes", async () => {
  const { writer, folder, lost, names } = await history();
  writeFileSync(folder, "");
  writer.add("holdings", held("lost", 0));
  await writer.flush();
  expect(lost[0]).toContain("ENOTDIR");
  rmSync(folder);
  writer.add("holdings", held("kept", 0));
  await writer.flush();
  expect(await names()).toEqual(["kept"]);
});

test.each([
  [{ name: "shop/db-0" }, "DB-0", true],
  [{ name: "shop/mydb-0" }, "db-0", false],
  [{ ip: "10.0.0.25" }, "10.0.0.2", false],
  [{ ip: "10.0.0.3", name: "10.0.0.2", hostname: "10.0.0.2" }, "10.0.0.2", false],
  [{ owner: "container db0123456789abcdef eth0 (net)" }, "db0123456789", true],
  [{ owner: "container db0123456789abcdef eth0 (net)" }, "db0", false],
  [{ name: "12345678" }, "12345678", true],
])("%o is about %s: %s", (entry, subject, expected) => {
  expect(isAbout(entry, subject)).toBe(expected);
});
