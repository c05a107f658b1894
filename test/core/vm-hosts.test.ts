// Every VM name gives a valid host name, and a derived name never displaces a given one.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import {
  deleteLease,
  putLease,
  putReservation,
  putVm,
  reservationKey,
  vmKey,
} from "#core/ledger/record.ts";
import { VmHostTable, hostNameOf, trustedHostName } from "#core/ledger/vm-hosts.ts";
import { client } from "#test/kit/client-packet.ts";
import { fc } from "#test/kit/property.ts";
import { guestAt } from "#test/stores/lease-at.ts";

test.each([
  ["db-1", "db-1"],
  ["DB.example.org", "DB.example.org"],
  ["shop_db", "shop-db"],
  ["_a b#", "a-b"],
  ["büro_1", "buro-1"],
  ["数据", "6570-636e"],
  ["7", "vm-7"],
  ["10.0.0.1", "10-0-0-1"],
  ["localhost", "vm-localhost"],
  ["___", "vm"],
  [`${"a".repeat(62)}_b`, "a".repeat(62)],
])("%s is called %s", (name, host) => expect(hostNameOf(name)).toBe(host));

test("any name gives a host name, which stays as it is", () =>
  fc.assert(
    fc.property(fc.string({ unit: "binary", maxLength: 300 }), (name) => {
      const host = hostNameOf(name);
      expect(host).toMatch(/^[a-z0-9][a-z0-9.-]*$/i);
      expect(hostNameOf(host)).toBe(host);
    }),
  ));

test("the hosts file and DHCP use the derived name, unless another VM has it", () => {
  const ledger = new Ledger();
  for (const [index, vmID] of ["shop_db", "a_b", "a-b", "c_d", "c d"].entries()) {
    const lease = guestAt(ip(`10.0.0.${index + 2}`), client(index));
    ledger.apply([putLease({ ...lease, guest: { vmID } })]);
  }
  expect(trustedHostName(ledger, client(0))).toBe("shop-db");
  expect(new VmHostTable(ledger).read()).toEqual({
    entries: [
      { name: "a-b", ip: "10.0.0.4" },
      { name: "shop-db", ip: "10.0.0.2" },
    ],
    colliding: ["a-b", "c-d"],
  });
});

test("a table that follows the commits equals one that reads the whole ledger", () => {
  const index = fc.nat(3);
  const name = fc.constantFrom("a_b", "a-b", "A-b", "c");
  const at = (host: number) => ip(`10.0.0.${host + 2}`);
  // Decisions give each MAC to one record, and each address to one reservation.
  const records = ["a_b", "a-b", "A-b", "c"].map((vm, number) => ({
    vm: { name: vm, macs: [client(number)], sources: [] },
    holder:
      number % 2 === 0
        ? ({ kind: "mac", name: client(number) } as const)
        : ({ kind: "vm", name: vm } as const),
    ip: at(number),
  }));
  const record = fc.constantFrom(...records);
  const change = fc.oneof(
    fc
      .tuple(index, index, fc.option(name))
      .map(([host, mac, vmID]) =>
        putLease({ ...guestAt(at(host), client(mac)), ...(vmID !== null && { guest: { vmID } }) }),
      ),
    index.map((host) => deleteLease(at(host))),
    record.map(({ vm }) => putVm(vm)),
    record.map(({ holder, ip: reserved }) => putReservation({ holder, ip: reserved })),
    record.map(({ vm }) => ({ op: "delete", key: vmKey(vm.name) }) as const),
    record.map(({ holder }) => ({ op: "delete", key: reservationKey(holder) }) as const),
  );
  fc.assert(
    fc.property(fc.array(fc.array(change, { maxLength: 3 }), { size: "medium" }), (commits) => {
      const ledger = new Ledger();
      const table = new VmHostTable(ledger);
      let shown = table.read();
      for (const changes of commits) {
        if (table.follow([...changes, ...ledger.apply(changes)])) shown = table.read();
        expect(shown).toEqual(new VmHostTable(ledger).read());
      }
    }),
  );
});

test("a VM without a name changes no entry", () => {
  const ledger = new Ledger();
  ledger.apply([putVm({ name: "db", macs: [client(1)], sources: [] })]);
  const table = new VmHostTable(ledger);
  table.read();
  expect(table.follow([putLease(guestAt(ip("10.0.0.2"), client(2)))])).toBe(false);
});
