// A ledger that is missing, torn or unreadable never stops the broker from opening one, and is never taken for sound.

import {
  copyFileSync,
  existsSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { openLedger } from "#broker/stores/ledger-folder.ts";
import { encodeRecord } from "#broker/stores/record-codec.ts";
import { putLease } from "#core/ledger/record.ts";
import { CONTENTS, fileNumber } from "#journal/contents.ts";
import { folderDisk } from "#journal/disk.ts";
import { leaseOf } from "#test/contract/ledger-store.ts";
import { openWriter } from "#test/journal/on-disk.ts";

let folder = "";
let path = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "cocoon-damage-"));
  path = join(folder, "ledger");
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const LEASES = 20;
const open = () => openLedger(path, { durability: "sync", trouble: console.error });

async function fill(): Promise<void> {
  await using store = await open();
  for (let index = 0; index < LEASES; index++)
    await store.commit([putLease(leaseOf(`10.77.0.${index}`))]);
}
async function load() {
  await using store = await open();
  return await store.load();
}
async function settle(): Promise<void> {
  await using store = await open();
  await store.commit([putLease(leaseOf("10.77.0.1"))]);
}

/** The newest file of frames. */
function newest(): string {
  const names = readdirSync(path).filter((name) => fileNumber(name) !== undefined);
  return join(path, names.toSorted().at(-1) ?? expect.fail("there is a file"));
}
/** Where its frames end. */
const used = (bytes: Buffer): number => bytes.findLastIndex((byte) => byte !== 0) + 1;

function overwrite(file: string, at: (bytes: Buffer) => number, put: Buffer): void {
  const bytes = readFileSync(file);
  put.copy(bytes, at(bytes));
  writeFileSync(file, bytes);
}

describe("damage is seen, put aside, and reported until it is settled", () => {
  const damages: readonly (readonly [string, () => void, kept: number])[] = [
    ["the table of contents is gone", () => rmSync(join(path, CONTENTS)), LEASES],
    ["a file is gone", () => rmSync(newest()), 0],
    ["a file is empty", () => writeFileSync(newest(), ""), 0],
    [
      "a frame in the middle was overwritten",
      () => overwrite(newest(), (bytes) => Math.floor(used(bytes) / 2), Buffer.alloc(8, 0xa5)),
      LEASES - 1,
    ],
    ["random bytes throughout", () => writeFileSync(newest(), Buffer.alloc(100_000, "noise ")), 0],
  ];
  test.each(damages)("%s", async (_, damage, kept) => {
    await fill();
    damage();
    const { condition, aside, detail, records } = await load();
    expect({ condition, told: detail !== undefined && detail !== "" }).toEqual({
      condition: "damaged",
      told: true,
    });
    expect(records).toHaveLength(kept);
    expect(aside !== undefined && existsSync(aside)).toBe(true);
    expect(await load()).toMatchObject({ condition: "damaged", aside, detail });
    await settle();
    expect((await load()).condition).toBe("sound");
  });
});

test("a last write that was cut short is told until it is settled; nothing is put aside", async () => {
  await fill();
  overwrite(newest(), (bytes) => used(bytes) - 8, Buffer.alloc(8));
  const { condition, records, detail } = await load();
  expect({ condition, count: records.length }).toEqual({ condition: "torn", count: LEASES - 1 });
  expect(await load()).toMatchObject({ condition: "torn", detail });
  expect(readdirSync(folder)).toEqual(["ledger"]);
  await settle();
  expect((await load()).condition).toBe("sound");
});

test("a bad record costs only itself, and is named", async () => {
  await fill();
  const writer = await openWriter(folderDisk(path));
  const other = encodeRecord({ kind: "lease", lease: leaseOf("10.77.0.6") });
  await writer.commit([
    { key: "lease 10.77.0.3", value: `[1,{"kind":"lease"` },
    { key: "lease 10.77.0.4", value: `[9,{}]` },
    { key: "lease 10.77.0.5", value: other },
  ]);
  await writer.close();
  const { condition, detail, records } = await load();
  expect(condition).toBe("damaged");
  expect(detail).toContain("lease 10.77.0.3");
  expect(detail).toContain("record version 9");
  expect(detail).toContain('the record belongs under "lease 10.77.0.6"');
  expect(records).toHaveLength(LEASES - 3);
});

test("a ledger of a later release is refused by name and stays as it is (NODE-27)", async () => {
  await fill();
  const later = JSON.stringify([3, "what only that release knows"]);
  const writer = await openWriter(folderDisk(path));
  await writer.commit([{ key: "lease 10.77.0.3", value: later }]);
  await writer.close();
  const before = readdirSync(path).map((name) => readFileSync(join(path, name)));
  await expect(load()).rejects.toMatchObject({
    code: "unsupported-version",
    message: expect.stringContaining("written by a later release: 1 of its records"),
  });
  expect(readdirSync(path).map((name) => readFileSync(join(path, name)))).toEqual(before);
});

test("a ledger that lies in the way as a file is no obstacle", async () => {
  writeFileSync(path, "what is this");
  expect(await load()).toMatchObject({ condition: "damaged", records: [] });
});

test("a copy of the folder is the same ledger", async () => {
  await fill();
  const copy = mkdtempSync(join(folder, "copy-"));
  for (const name of readdirSync(path)) copyFileSync(join(path, name), join(copy, name));
  path = copy;
  expect(await load()).toMatchObject({ condition: "sound" });
});
