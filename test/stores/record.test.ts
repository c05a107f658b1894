// Records as bytes: each comes back as it was, and nothing else is taken for a record.

import { fc } from "#test/kit/property.ts";
import { expect, test } from "vitest";
import { ip, ipv4FromUint, macFromBytes } from "#core/address/address.ts";
import type { Attachment, GuestDetails, Lease } from "#core/ledger/lease.ts";
import { type LedgerRecord, leaseKey, recordKey } from "#core/ledger/record.ts";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { guestAt, leaseAt } from "./lease-at.ts";
import { everyKind } from "#test/contract/ledger-store.ts";

/** Objects as JSON makes them. */
const plain = { noNullPrototype: true };
const mac = fc.uint8Array({ minLength: 6, maxLength: 6 }).map(macFromBytes);
const container = fc.record(
  {
    kind: fc.constant("container" as const),
    network: fc.string(),
    containerId: fc.string(),
    ifname: fc.string(),
  },
  plain,
);
const guestOwner = fc.record({ kind: fc.constant("guest" as const), mac }, plain);
const found = fc.record({ kind: fc.constant("found" as const), evidence: fc.string() }, plain);
const attachment: fc.Arbitrary<Attachment> = fc.record(
  {
    netns: fc.string(),
    identity: fc.record({ dev: fc.string(), ino: fc.string() }, plain),
    stamp: fc.record({ bootId: fc.string(), boottime: fc.nat().map(String) }, plain),
    podNamespace: fc.string({ unit: "binary" }),
    podName: fc.string({ unit: "binary" }),
    podUid: fc.uuid(),
  },
  { requiredKeys: ["netns", "stamp"], noNullPrototype: true },
);
const guest: fc.Arbitrary<GuestDetails> = fc.record(
  { hostname: fc.string({ unit: "binary" }), clientId: fc.string(), vmID: fc.string() },
  { requiredKeys: [], noNullPrototype: true },
);
/** What every lease has, and what any may have. */
const common = {
  ip: fc.nat(0xffff_ffff).map(ipv4FromUint),
  pool: fc.string(),
  sequence: fc.nat(),
  since: fc.nat(),
  mac,
  sticky: fc.string({ unit: "binary" }),
};
const held = { ...common, state: fc.constant("leased" as const), routed: fc.boolean() };
const required = ["ip", "pool", "state", "sequence", "since", "routed"] as const;
const lease: fc.Arbitrary<Lease> = fc.oneof(
  fc.record(
    {
      ...held,
      owner: container,
      attachment,
      set: fc.nat(7),
      provisional: fc.constant(true as const),
    },
    { requiredKeys: [...required, "owner", "attachment", "set"], noNullPrototype: true },
  ),
  fc.record(
    { ...held, owner: guestOwner, until: fc.nat(), guest },
    { requiredKeys: [...required, "owner", "until", "mac"], noNullPrototype: true },
  ),
  fc.record(
    { ...held, owner: found },
    { requiredKeys: [...required, "owner"], noNullPrototype: true },
  ),
  fc.record(
    {
      ...common,
      state: fc.constantFrom("cooling" as const, "quarantined" as const),
      routed: fc.constant(false as const),
      owner: fc.oneof(container, guestOwner, found),
      until: fc.nat(),
    },
    { requiredKeys: [...required, "until"], noNullPrototype: true },
  ),
);

const bytesOf = (record: LedgerRecord): Buffer => Buffer.from(encodeRecord(record));

test("every record comes back as it was", () => {
  const record = fc.oneof(
    lease.map((value): LedgerRecord => ({ kind: "lease", lease: value })),
    fc.constantFrom(...everyKind),
  );
  fc.assert(
    fc.property(record, (one) => {
      expect(decodeRecord(recordKey(one), bytesOf(one))).toStrictEqual({ record: one });
    }),
  );
});

test("a guest's record from before guests had machines' names is read", () => {
  const one = {
    ...guestAt(ip("10.0.0.1"), macFromBytes(new Uint8Array(6))),
    guest: { hostname: "desk" },
  };
  const record: LedgerRecord = { kind: "lease", lease: one };
  const before = encodeRecord(record).replace('["desk",null,null]', '["desk",null]');
  expect(before).toContain('["desk",null]');
  expect(decodeRecord(recordKey(record), Buffer.from(before))).toStrictEqual({ record });
});

test("a record of a later version is told from a faulty one", () => {
  const later = Buffer.from(JSON.stringify([3, "whatever it holds"]));
  expect(decodeRecord("lease 10.0.0.1", later)).toEqual({
    fault: "record version 3 is not known here",
    newer: true,
  });
});

test("a record under another's key is a fault", () => {
  const [one] = everyKind;
  if (one === undefined) throw new Error("there is a record of each kind");
  const other = leaseKey(ipv4FromUint(1));
  expect(decodeRecord(other, bytesOf(one))).toHaveProperty("fault");
});

const isText = (value: unknown): boolean => typeof value === "string";
const isNumber = (value: unknown): boolean => typeof value === "number";
/** The first parts of a lease's row, and what each may be. */
const parts: readonly (readonly [name: keyof Lease, isGood: (value: unknown) => boolean])[] = [
  ["ip", (value) => value === "10.0.0.1"],
  ["pool", isText],
  ["state", (value) => value === "leased" || value === "cooling" || value === "quarantined"],
  ["sequence", isNumber],
  ["since", isNumber],
  ["routed", (value) => typeof value === "boolean"],
  ["until", isNumber],
  ["provisional", (value) => value === true],
  ["set", isNumber],
  ["mac", (value) => value === "02:00:00:00:00:01"],
  ["sticky", isText],
];

/** Whether a lease of this kind may have the part, and this value of it. */
function belongs(one: Lease, name: string, value: unknown): boolean {
  const isHeld = one.state === "leased";
  if (name === "routed") return isHeld || value === false;
  if (name === "provisional") return one.attachment !== undefined;
  return !["until", "set"].includes(name) || name in one;
}

test("a lease of which one part is not what it must be, or is another kind's, is a fault", () => {
  const value = fc.oneof(
    // As a store reads it back: JSON has no negative zero.
    fc.json().map((text): unknown => JSON.parse(text) ?? 0),
    fc.constantFrom("10.0.0.1", "010.0.0.1", "02:00:00:00:00:01", "leased", true, 1),
  );
  fc.assert(
    fc.property(lease, fc.constantFrom(...parts.entries()), value, (one, [index, part], put) => {
      const [name, isGood] = part;
      const row: unknown[] = JSON.parse(encodeRecord({ kind: "lease", lease: one }));
      row[index + 1] = put;
      const key = leaseKey(name === "ip" ? ipv4FromUint(0x0a00_0001) : one.ip);
      const found = decodeRecord(key, Buffer.from(JSON.stringify(row)));
      const changed = { record: { kind: "lease", lease: { ...one, [name]: put } } };
      // A guest's lease and one that rests may be alike but for their state.
      const isOther = name === "state" && put !== one.state && "fault" in found;
      if (isGood(put) && belongs(one, name, put) && !isOther) expect(found).toStrictEqual(changed);
      else expect(found).toHaveProperty("fault");
    }),
    { numRuns: 500 },
  );
});

test("a container's lease does not rest: what rests has no attachment", () => {
  const held = leaseAt(ip("10.0.0.1"));
  const row: unknown[] = JSON.parse(encodeRecord({ kind: "lease", lease: held }));
  row[3] = "cooling";
  expect(decodeRecord(leaseKey(held.ip), Buffer.from(JSON.stringify(row)))).toHaveProperty("fault");
});

test("bytes and JSON of any kind are a fault, never an exception", () => {
  const key = leaseKey(ipv4FromUint(0x0a00_0001));
  const anyBytes = fc.uint8Array().map((bytes) => Buffer.from(bytes));
  const anyRow = fc
    .tuple(fc.constantFrom(1, 2, 3), fc.array(fc.jsonValue(), { maxLength: 16 }))
    .map(([version, row]) => Buffer.from(JSON.stringify([version, ...row])));
  fc.assert(
    fc.property(fc.oneof(anyBytes, anyRow), (bytes) => {
      expect(decodeRecord(key, bytes)).toHaveProperty("fault");
    }),
    { numRuns: 500 },
  );
  const whole = bytesOf({
    kind: "lease",
    lease: leaseAt(ipv4FromUint(1), { pool: "ä" }),
  });
  const torn = Buffer.from(whole.toString("latin1").replace("\u00c3", "\u00ff"), "latin1");
  expect(decodeRecord("lease 0.0.0.1", whole)).toHaveProperty("record");
  expect(decodeRecord("lease 0.0.0.1", torn)).toHaveProperty("fault");
});
