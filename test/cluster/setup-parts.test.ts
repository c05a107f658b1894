// The store's copy of a node's records: small writes, and a text that this and earlier releases can read after each.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { MINUTE } from "#core/time.ts";
import { Keys } from "#cluster/keys.ts";
import { MAX_VALUE } from "#cluster/store.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import { SetupParts } from "#cluster/takeover/setup-parts.ts";
import { readSetup } from "#cluster/takeover/stored-setup.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { testSeed } from "#test/kit/seed.ts";
import { randomFrom } from "#test/torture/random.ts";

const SETTINGS = { epoch: 1, choices: {}, settings: {}, files: { note: "é" }, blocks: [] };
const vm = (name: number, card = name) => ({ name: `vm-${name}`, macs: [mac(card)], sources: [] });
const reservation = (name: number, last: number) => ({
  ip: ip(`10.0.0.${last}`),
  holder: { kind: "vm", name: `vm-${name}` } as const,
});
const many = (count: number) => Array.from({ length: count }, (_, at) => vm(at, at % 250));
const sorted = (records: Iterable<unknown>) =>
  [...records].map((one) => JSON.stringify(one)).toSorted();

async function read(parts: readonly string[]) {
  const store = { get: async () => parts.map((value) => ({ value })) };
  return (await readSetup({ store, keys: new Keys() } as never, "one"))?.records;
}

/** Release 0.2.0 joins the parts, skips unknown records, and puts the others into a ledger in their order. */
function readAsEarlierRelease(parts: readonly string[]) {
  const ledger = new Ledger();
  ledger.fill(inheritedRecords({ known: [], setup: JSON.parse(parts.join("")) }, 0, 0));
  return [...ledger.reservations.all(), ...ledger.vms.all()];
}

test.each([140, 1_400])("beside %i records, a change writes one small part", (count) => {
  const [parts, records] = [new SetupParts(), many(count)];
  let before = parts.update(SETTINGS, records, 0);
  for (let step = 0; step < 150; step++) {
    if (step % 3 === 0) records.push(vm(count + step, 251));
    if (step % 3 === 1) records[step % 50] = vm(step % 50, 252);
    if (step % 3 === 2) records.splice(60, 1);
    const after = parts.update(SETTINGS, records, 0);
    const changed = after.filter((text, part) => text !== before[part]);
    expect(changed).toHaveLength(1);
    expect(changed[0]!.length).toBeLessThan(4_096);
    before = after;
  }
});

test("after any changes, each reader gets every record", async () => {
  const random = randomFrom(testSeed());
  const parts = new SetupParts();
  let [vms, reserved] = [many(0), [reservation(0, 0)].slice(1)];
  let now = 0;
  for (let step = 0; step < 600; step++) {
    const [name, other] = [random.below(20), random.below(20)];
    const [one, held] = [vm(name, other), reservation(name, other)];
    vms = vms.filter((old) => old.name !== one.name && old.macs[0] !== one.macs[0]);
    reserved = reserved.filter((old) => old.holder.name !== one.name && old.ip !== held.ip);
    if (random.below(3) > 0) vms.push(one);
    if (random.below(3) > 0) reserved.push(held);
    const records = [...reserved, ...vms];
    const texts = parts.update(SETTINGS, records, now);
    expect(sorted((await read(texts))!)).toEqual(sorted(records));
    const earlier = readAsEarlierRelease(texts);
    expect(sorted(earlier)).toEqual(expect.arrayContaining(sorted(records)));
    const claimed = earlier.flatMap((record): readonly string[] =>
      "ip" in record ? [record.ip] : record.macs,
    );
    expect(new Set(claimed).size).toBe(claimed.length);
    if (step % 100 !== 99) continue;
    now += MINUTE;
    const later = parts.update(SETTINGS, records, now);
    expect(sorted(readAsEarlierRelease(later))).toEqual(sorted(records));
  }
});

test("full parts give way to a snapshot, and too many records are refused", async () => {
  const parts = new SetupParts();
  for (const count of [0, 400, 800, 12_000, 12_001]) {
    const texts = parts.update(SETTINGS, many(count), 0);
    expect(await read(texts)).toEqual(many(count));
    for (const text of texts) expect(Buffer.byteLength(text)).toBeLessThanOrEqual(MAX_VALUE);
  }
  expect(() => parts.update(SETTINGS, many(20_000), 0)).toThrow("do not fit");
  expect(await read(parts.update(SETTINGS, many(2), 0))).toEqual(many(2));
});
