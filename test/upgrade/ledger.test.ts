// The ledger of each release opens whole, and the migration from LMDB loses nothing at any step.

import * as fs from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { savedForms } from "#test/kit/saved-forms.ts";
import { readCopyFile } from "#state/copy-file.ts";
import { leaseViews } from "#broker/api/views.ts";
import { readCall } from "#broker/cni/call.ts";
import { poolOf } from "#broker/setup/node-pool.ts";
import { parseCopy } from "#broker/stores/ledger-copy.ts";
import { openLedger, replaceLedger } from "#broker/stores/ledger-folder.ts";
import { readLedger } from "#broker/stores/ledger-reading.ts";
import { mergeLedgers } from "#broker/stores/lmdb-merge.ts";
import { ip } from "#core/address/address.ts";
import { leaseOf } from "#test/contract/ledger-store.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import type { LedgerRecord } from "#core/ledger/record.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { fixtureJson, fixturePath, unpack } from "./fixture.ts";
import { RELEASES } from "./releases.ts";

const LMDB = "11a00a46/state.tar.gz";
const JOURNAL = "38001671/state.tar.gz";
const trouble = () => undefined;

async function state(...archives: string[]) {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  for (const archive of archives) await unpack(archive, folder.path);
  const at = (name: string) => join(folder.path, name);
  async function open() {
    await using store = await openLedger(at("ledger"), { durability: "sync", trouble });
    const loaded = await store.load();
    return { ...loaded, records: new Set(loaded.records) };
  }
  return { at, open };
}

test.each(RELEASES)("the leases of $commit are as that release listed them", async ({ commit }) => {
  const { at, open } = await state(`${commit}/state.tar.gz`);
  const first = await open();
  expect(first.condition).toBe("sound");
  const ledger = new Ledger();
  ledger.fill([...first.records]);
  const views = [...leaseViews(ledger, poolOf((await readPoolFile(at("pool.json")))!), 0)];
  const listed = fixtureJson(`${commit}/leases.json`);
  expect(views).toHaveLength(listed.length);
  // The twin follows from the prefix; ipv6-release.test.ts checks it.
  for (const {
    since,
    until,
    port: _seenLive,
    vmState: _alsoLive,
    ipv6: _twin,
    ...lease
  } of listed) {
    // 382ccd24 showed the placeholder MAC of a floating address.
    if (lease.owner.endsWith("(floating)")) {
      lease.ownerParts = { kind: "guest" };
      delete lease.mac;
    }
    const times = { since: +new Date(since), ...(until && { until: +new Date(until) }) };
    expect(views.find(({ ip }) => ip === lease.ip)).toMatchObject({ ...lease, ...times });
  }
  expect(await open()).toEqual(first);
});

test("the reservations and the backup of a7482ab1 are read", async () => {
  const { records } = await (await state("a7482ab1/state.tar.gz")).open();
  const backup = parseCopy(fs.readFileSync(fixturePath("a7482ab1/ledger.backup")), "backup");
  for (const found of [[...records], backup.records]) {
    const ledger = new Ledger();
    ledger.fill(found);
    for (const { ip: address, mac, vm } of fixtureJson("a7482ab1/reservations.json").reservations)
      expect(ledger.reservations.at(address)?.holder.name).toBe(mac ?? vm);
    expect([...ledger.leases()]).toHaveLength(fixtureJson("a7482ab1/leases.json").length);
  }
});

test("a spooled DEL and a backup file are read", async () => {
  const { at } = await state(LMDB);
  const bodies = fs
    .globSync(at("spool/*"))
    .map((path) => JSON.parse(fs.readFileSync(path, "utf8")));
  expect(bodies.map((body) => readCall(body))).toMatchObject([
    { verb: "DEL", containerId: "p3", network: "cocoon-net" },
  ]);
  const { records } = parseCopy(fs.readFileSync(fixturePath("38001671/ledger.backup")), "backup");
  expect(new Set(records)).toEqual((await (await state(JOURNAL)).open()).records);
});

test("every state that an interrupted migration can leave gives the same ledger", async () => {
  const done = await state(LMDB);
  const expected = await done.open();
  const journal = await state();
  await replaceLedger(journal.at("ledger"), [...expected.records], { detail: "", trouble });
  const frames = fs.readFileSync(journal.at("ledger/0000000002"));
  const table = fs.readFileSync(journal.at("ledger/contents"));
  for (const files of [
    { "0000000002": "" },
    { "0000000002": frames.subarray(0, 500) },
    { "0000000002": frames },
    { "0000000002": frames, ".contents.new": table },
    { "0000000002": frames, contents: table },
  ]) {
    const { at, open } = await state(LMDB);
    for (const [name, bytes] of Object.entries(files))
      fs.writeFileSync(at(`ledger/${name}`), bytes);
    expect(await open()).toEqual(expected);
    expect(fs.globSync("data.mdb*", { cwd: at("ledger") })).toEqual(["data.mdb.migrated"]);
  }
});

test("reading, and a migration that cannot write, leave the LMDB file in place", async () => {
  const { at, open } = await state(LMDB);
  const { ledger } = await readLedger(at("ledger"));
  expect(fs.readdirSync(at("ledger"))).toEqual(["data.mdb"]);
  fs.mkdirSync(at("ledger/.contents.new"));
  await expect(open()).rejects.toThrow("cannot open the ledger");
  fs.rmdirSync(at("ledger/.contents.new"));
  expect(await open()).toEqual({ condition: "sound", records: new Set(ledger.records) });
});

test("an LMDB file that 38001671 left behind does not replace the newer journal", async () => {
  expect(await (await state(LMDB, JOURNAL)).open()).toEqual(await (await state(JOURNAL)).open());
});

test("going back to 11a00a46 and upgrading again keeps what only the journal had", async () => {
  const { records } = await (await state(LMDB)).open();
  const { at, open } = await state(LMDB);
  const reservation = { ip: ip("172.20.100.99"), holder: { kind: "vm", name: "db" } } as const;
  const reserved = { kind: "reservation", reservation } as const;
  const before = await state();
  await replaceLedger(before.at("ledger"), [reserved], { detail: "", trouble });
  fs.cpSync(before.at("ledger"), at("ledger"), { recursive: true });
  expect((await open()).records).toEqual(new Set([...records, reserved]));
});

test("the merge restores owners, and never takes an address from its newer holder", () => {
  const container = (address: string, containerId: string, more = {}) => ({
    ...leaseOf(address),
    owner: { kind: "container", network: "n", containerId, ifname: "eth0" },
    mac: "02:00:00:00:00:01",
    ...more,
  });
  const found = (address: string, more = {}) =>
    container(address, "", { owner: { kind: "found", evidence: "namespace" }, ...more });
  const guest = (address: string, mac: string, more = {}) =>
    container(address, "", { owner: { kind: "guest", mac }, mac, until: 1, ...more });
  const resting = { state: "cooling", sticky: "db" };
  // Journal, LMDB, and the side that must win.
  const rows: [unknown, unknown, "old" | "new"][] = [
    [container("10.0.0.1", "running"), found("10.0.0.1"), "old"],
    [container("10.0.0.2", "stopped"), undefined, "old"],
    [container("10.0.0.3", "ended"), container("10.0.0.3", "moved"), "new"],
    [container("10.0.0.4", "moved"), undefined, "new"],
    [container("10.0.0.5", "replaced"), found("10.0.0.5", { mac: "02:00:00:00:00:02" }), "new"],
    [container("10.0.0.6", "a", resting), found("10.0.0.6"), "new"],
    [container("10.0.0.7", "b", resting), undefined, "old"],
    [guest("10.0.0.8", "m1"), undefined, "new"],
    [guest("10.0.0.9", "m2"), guest("10.0.0.9", "m3"), "new"],
  ];
  const records = (leases: unknown[]) =>
    leases.filter(Boolean).map((lease) => ({ kind: "lease", lease }) as LedgerRecord);
  const merged = mergeLedgers(
    records(rows.map((row) => row[1])),
    records(rows.map(([old]) => old)),
  );
  expect(new Set(merged)).toEqual(
    new Set(records(rows.map(([old, now, winner]) => (winner === "old" ? old : now)))),
  );
  const renewed = records([guest("10.0.0.9", "m", { until: 2 })]);
  expect(mergeLedgers(renewed, records([guest("10.0.0.9", "m", { sticky: "db" })]))).toMatchObject([
    { lease: { until: 2, sticky: "db" } },
  ]);
});

test("branch and overflow pages are read, and a damaged page costs only its own records", async () => {
  const { at, open } = await state("11a00a46/relaxed.tar.gz");
  const { ledger } = await readLedger(at("ledger"));
  expect([ledger.condition, ledger.records.length]).toEqual(["sound", 249]);
  expect(JSON.stringify(ledger.records)).toContain("x".repeat(9_000));
  const file = fs.readFileSync(at("ledger/data.mdb"));
  const page = file.indexOf("container-10.9.0.200") & ~4_095;
  fs.writeFileSync(at("ledger/data.mdb"), file.fill(0xff, page, page + 4_096));
  const { condition, records } = await open();
  expect(condition).toBe("damaged");
  expect(records.size).toBeGreaterThan(225);
});

test.each([
  ["another file", "ledger.sqlite", (text: string) => text],
  ["another file type", "data.mdb", (text: string) => text.slice(1)],
  ["a later record version", "data.mdb", (text: string) => text.replaceAll('[2,"172', '[9,"172')],
])("%s stops the start and is left unchanged", async (_what, name, change) => {
  const { at, open } = await state(LMDB);
  const path = at(`ledger/${name}`);
  fs.renameSync(at("ledger/data.mdb"), path);
  fs.writeFileSync(path, change(fs.readFileSync(path, "latin1")), "latin1");
  await expect(open()).rejects.toMatchObject({
    code: "unsupported-version",
    message: expect.stringContaining("unknown format"),
  });
  expect(fs.readdirSync(at("ledger"))).toEqual([name]);
});

const BACKUP = fs.readFileSync(fixturePath("38001671/ledger.backup"), "utf8");

test.each([
  ...savedForms(BACKUP),
  ["text without the last line end", Buffer.from(BACKUP.trimEnd())],
  ["text with mixed line ends", Buffer.from(BACKUP.replace("\n", "\r\n"))],
  ["text with a blank after a line", Buffer.from(BACKUP.replace("\n", " \n"))],
  ["text between empty lines", Buffer.from(`\n${BACKUP}\n`)],
])("a backup saved as %s keeps its content", async (_form, bytes) => {
  const { at } = await state();
  fs.writeFileSync(at("backup"), bytes);
  expect((await readCopyFile(at("backup"))).toString()).toBe(BACKUP);
});
