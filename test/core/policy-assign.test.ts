// Which policy of its own a VM has, and how it reaches a stored record and a replacement node.

import { expect, test } from "vitest";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import { ip } from "#core/address/address.ts";
import { carriedWith } from "#core/decide/carried-vm.ts";
import { policyChanges } from "#core/decide/keep-policy.ts";
import { decideMarkPolicies } from "#core/decide/keep-policy.ts";
import { decideReleaseVm } from "#core/decide/vm-record.ts";
import type { GuestLease } from "#core/ledger/lease.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type LedgerRecord, recordKey } from "#core/ledger/record.ts";
import { policyOfMac } from "#core/policy/assign.ts";
import { mac } from "./lease-fixtures.ts";

const [FIRST, SECOND] = [mac(1), mac(2)];
const record = (name: string, policy: string, ...macs: (typeof FIRST)[]): LedgerRecord => ({
  kind: "vm",
  vm: { name, macs, sources: [], policy },
});
const lease = (more: Partial<GuestLease>): LedgerRecord => ({
  kind: "lease",
  lease: {
    ip: ip("10.1.1.2"),
    pool: "node",
    state: "leased",
    sequence: 1,
    since: 0,
    until: 9,
    routed: true,
    mac: SECOND,
    owner: { kind: "guest", mac: SECOND },
    ...more,
  },
});
function ledgerOf(records: readonly LedgerRecord[]): Ledger {
  const ledger = new Ledger();
  ledger.fill(records);
  return ledger;
}

test.each([
  [
    "its own record before its port's",
    [record("a", "one", FIRST), record("b", "two", SECOND)],
    "two",
  ],
  ["its trusted name", [record("a", "one"), lease({ guest: { vmID: "a" } })], "one"],
  ["not its own host name", [record("a", "open"), lease({ guest: { hostname: "a" } })], "port"],
  [
    "the record of the port's first MAC",
    [record("a", "one", FIRST), lease({ policy: "kept" })],
    "one",
  ],
  ["what its lease has kept", [lease({ policy: "kept" })], "kept"],
  [
    "the default, once its policy is cleared",
    [record("a", "", FIRST), lease({ policy: "kept" })],
    undefined,
  ],
])("a second MAC gets %s", (_, records, wanted) => {
  const ledger = ledgerOf(records);
  const facts = {
    ledger,
    records: ledger.vms,
    relativesOf: () => [FIRST],
    cniLeasesOf: () => [],
    policyOfPort: () => "port",
  };
  expect(policyOfMac(facts, SECOND)).toBe(wanted);
});

test("a record with a policy survives vm release", () => {
  const changesOf = (policy: string) =>
    decideReleaseVm(ledgerOf([record("a", policy, FIRST)]), "a", { now: 0, bootId: "" }).changes;
  expect([changesOf("closed").length, changesOf("").length]).toEqual([0, 1]);
});

test("vm release makes a record of vm attach last if it restricts the VM", () => {
  const changesOf = (policy: string) => {
    const vm = { name: "a", macs: [FIRST], sources: [], policy };
    const ledger = ledgerOf([{ kind: "vm", vm: { ...vm, transient: true } }]);
    return { vm, changes: decideReleaseVm(ledger, "a", { now: 0, bootId: "" }).changes };
  };
  const { vm, changes } = changesOf("closed");
  expect(changes).toEqual([{ op: "put", record: { kind: "vm", vm } }]);
  expect(changesOf("open").changes).toEqual([]);
});

test("the mark of a node that uses policies has the version that 0.3.0 refuses", () => {
  const mark = { kind: "meta", meta: { name: "policies", value: "used" } } as const;
  expect(decideMarkPolicies(ledgerOf([]), true).changes).toEqual([{ op: "put", record: mark }]);
  expect(decideMarkPolicies(ledgerOf([mark]), true).changes).toEqual([]);
  expect(decideMarkPolicies(ledgerOf([mark]), false).changes).toEqual([
    { op: "delete", key: recordKey(mark) },
  ]);
  expect(encodeRecord(mark)).toMatch(/^\[2,/);
  expect(decodeRecord(recordKey(mark), Buffer.from(encodeRecord(mark)))).toEqual({ record: mark });
});

test("only a record with a policy has the version that 0.3.0 refuses", () => {
  for (const one of [record("a", "build", FIRST), lease({ policy: "build" })]) {
    expect(encodeRecord(one)).toMatch(/^\[2,"build",/);
    expect(decodeRecord(recordKey(one), Buffer.from(encodeRecord(one)))).toEqual({ record: one });
  }
  expect(encodeRecord(record("a", "", FIRST))).toMatch(/^\[1,/);
});

test("a replacement node gets the policies of records and leases", () => {
  const known = [
    {
      ip: ip("10.1.1.2"),
      state: "leased",
      mac: SECOND,
      expiry: "2030-01-01T00:00:00Z",
      policy: "no name",
    },
  ];
  const records = [{ name: "a", macs: [FIRST], sources: [], policy: "build" }];
  const setup = { epoch: 1, choices: {}, settings: {}, files: {}, blocks: [], records };
  const ledger = ledgerOf(inheritedRecords({ known, setup }, 0, 0));
  expect([ledger.vms.get("a")?.policy, ledger.lease(ip("10.1.1.2"))?.policy]).toEqual([
    "build",
    "closed",
  ]);
});

test.each([
  ["build", "open", "build"],
  [undefined, "open", ""],
  [undefined, "closed", "closed"],
])("a VM that arrives with %s where its record says %s gets %j", (policy, recorded, wanted) => {
  const ledger = ledgerOf([record("a", recorded, FIRST)]);
  ledger.apply(policyChanges(ledger, { policy, mac: FIRST, wakes: undefined }));
  expect(ledger.vms.get("a")?.policy).toBe(wanted);
});

test("a record that gives a Cocoon VM its policy by name moves with the address", () => {
  const ledger = ledgerOf([
    record("a", "build"),
    lease({ cocoon: { id: "A", name: "a", nic: 0 } }),
  ]);
  expect(carriedWith(ledger, ip("10.1.1.2"), SECOND)?.record).toMatchObject({ policy: "build" });
});
