// A VM's record and reservation meet those that its new node has already.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import {
  carriedWith,
  decideLeave,
  decideTakeHolder,
  decideTakeRecord,
} from "#core/decide/carried-vm.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type LedgerRecord, putReservation, putVm } from "#core/ledger/record.ts";
import { mac } from "./lease-fixtures.ts";

const [IP, OTHER] = [ip("10.1.1.2"), ip("10.1.1.3")];
const DB = { name: "db", macs: [mac(1), mac(2)], sources: ["192.168.50.0/24"] };
const BY_NAME = { kind: "vm", name: "db" } as const;

function ledgerOf(...records: LedgerRecord[]): Ledger {
  const ledger = new Ledger();
  ledger.fill(records);
  return ledger;
}

test("another VM of the same name gets neither the sources nor the address", () => {
  const ledger = ledgerOf({ kind: "vm", vm: { name: "db", macs: [mac(9)], sources: [] } });
  expect(decideTakeRecord(ledger, DB, false)).toMatchObject({
    outcome: "another VM on this node has the name db",
    changes: [],
  });
  expect(decideTakeHolder(ledger, IP, BY_NAME, DB).changes).toEqual([
    putReservation({ ip: IP, holder: { kind: "mac", name: mac(1) } }),
  ]);
});

test("a VM that wakes by name keeps its new MAC, and gets its sources", () => {
  const ledger = ledgerOf({ kind: "vm", vm: { name: "db", macs: [mac(9)], sources: [] } });
  expect(decideTakeRecord(ledger, DB, true).changes).toEqual([putVm({ ...DB, macs: [mac(9)] })]);
});

test("the new node's own reservation for the VM stays", () => {
  const ledger = ledgerOf({ kind: "reservation", reservation: { ip: OTHER, holder: BY_NAME } });
  expect(decideTakeHolder(ledger, IP, BY_NAME, DB)).toMatchObject({
    outcome: `this node reserves ${OTHER} for VM db`,
    changes: [],
  });
});

test("the old node keeps the record while a second interface has a reservation", () => {
  const ledger = ledgerOf(
    { kind: "vm", vm: DB },
    { kind: "reservation", reservation: { ip: IP, holder: BY_NAME } },
    { kind: "reservation", reservation: { ip: OTHER, holder: { kind: "mac", name: mac(2) } } },
  );
  const { changes } = decideLeave(ledger, IP, carriedWith(ledger, IP, mac(1))!);
  expect(changes).toEqual([{ op: "delete", key: "cursor reserved:vm db" }]);
});
