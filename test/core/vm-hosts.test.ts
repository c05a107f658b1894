// Every VM name gives a valid host name, and a derived name never displaces a given one.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { putLease } from "#core/ledger/record.ts";
import { hostNameOf, trustedHostName, vmHosts } from "#core/ledger/vm-hosts.ts";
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
  expect(vmHosts(ledger)).toEqual({
    entries: [
      { name: "a-b", ip: "10.0.0.4" },
      { name: "shop-db", ip: "10.0.0.2" },
    ],
    colliding: ["a-b", "c-d"],
  });
});
