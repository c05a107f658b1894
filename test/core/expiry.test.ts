// A record ends at its time, whatever earlier deadlines it has had and whoever has looked ahead.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import type { GuestLease } from "#core/ledger/lease.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { randomOf } from "#test/kit/random.ts";
import { testSeed } from "#test/kit/seed.ts";
import { mac } from "./lease-fixtures.ts";

const leaseUntil = (host: number, until: number): GuestLease => ({
  ip: ip(`10.1.1.${host}`),
  pool: "node",
  state: "leased",
  owner: { kind: "guest", mac: mac(host) },
  mac: mac(host),
  routed: true,
  sequence: host,
  since: 0,
  until,
});
const put = (ledger: Ledger, lease: GuestLease) =>
  ledger.apply([{ op: "put", record: { kind: "lease", lease } }]);
const dueAt = (ledger: Ledger, now: number) =>
  ledger.due(now, 100).flatMap((record) => (record.kind === "lease" ? record.lease.ip : []));

test("a lease that was renewed twice in a short time ends after a look ahead", () => {
  const ledger = new Ledger();
  put(ledger, leaseUntil(2, 10_000));
  put(ledger, leaseUntil(2, 12_000));
  expect(dueAt(ledger, 20_000)).toEqual(["10.1.1.2"]);
  expect(dueAt(ledger, 11_000)).toEqual([]);
  expect(ledger.nextDeadline()).toBe(12_000);
  expect(dueAt(ledger, 12_000)).toEqual(["10.1.1.2"]);
});

test("the due leases are those whose time is over, after any changes and looks", () => {
  const random = randomOf(testSeed());
  const below = (limit: number) => Math.floor(random() * limit);
  const ledger = new Ledger();
  for (let step = 0; step < 500; step++) {
    put(ledger, leaseUntil(2 + below(8), below(100)));
    const now = below(100);
    const over = [...ledger.leases()].filter(({ until }) => until! <= now).map((one) => one.ip);
    expect(dueAt(ledger, now).toSorted()).toEqual(over.toSorted());
  }
});

test("the due leases come in the order of their present deadlines, at the first look too", () => {
  const ledger = new Ledger();
  put(ledger, leaseUntil(2, 10_000));
  put(ledger, leaseUntil(3, 11_000));
  put(ledger, leaseUntil(2, 12_000));
  expect(dueAt(ledger, 20_000)).toEqual(["10.1.1.3", "10.1.1.2"]);
  expect(dueAt(ledger, 20_000)).toEqual(["10.1.1.3", "10.1.1.2"]);
});
