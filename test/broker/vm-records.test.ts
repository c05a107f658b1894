// VM records, static and floating addresses, from the socket's handlers down to the stored rows.

import { expect, test, vi } from "vitest";
import { createReservationHandlers } from "#broker/api/reservation-handlers.ts";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { diffRoutes } from "#broker/reconcile/route-resync.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import { ip } from "#core/address/address.ts";
import { parsePrefix, singlePrefix } from "#core/address/prefix.ts";
import { clampTimes, shiftTimes } from "#core/decide/clock-step.ts";
import type { Decision } from "#core/decide/effects.ts";
import { isJudged, judgedFrom } from "#core/decide/liveness.ts";
import { reservationFor } from "#core/decide/reserve.ts";
import { decideStatic, needsFloatingLease } from "#core/decide/static-address.ts";
import { takeCopy } from "#core/decide/take-copy.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type LedgerRecord, putLease, recordKey } from "#core/ledger/record.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import { DAY } from "#core/time.ts";
import { START, mac, pool } from "#test/core/lease-fixtures.ts";

const at = (last: number) => ip(`10.9.0.${last}`);
const moment = { now: START, bootId: "boot" };
const site = {
  subnets: [parsePrefix("10.9.0.0/24")!],
  areSubnetsRouted: true,
  taken: [{ prefix: singlePrefix(at(99)), what: "an address of this host" }],
  networks: [{ prefix: parsePrefix("10.9.0.0/16")!, what: "the cluster's range" }],
};

function node() {
  const ledger = new Ledger();
  const stored = new Map<string, LedgerRecord>();
  async function submit<Outcome>(
    _verb: string,
    decide: (ledger: Ledger, at: typeof moment) => Decision<Outcome>,
  ) {
    const { changes, outcome } = decide(ledger, moment);
    ledger.apply(changes);
    for (const change of changes)
      if (change.op === "put") stored.set(recordKey(change.record), change.record);
      else stored.delete(change.key);
    return outcome;
  }
  const handlers = createReservationHandlers({
    bridge: { runsOn: () => undefined },
    leasing: { ledger, submit },
    effects: { reply: (_cause, send) => send() },
    pool: pool(),
    vms: { makeRoom: async () => false },
    hasVmNames: () => false,
    site: async () => site,
  });
  const answer = (call: (send: (one: object) => Promise<void>) => Promise<void>) =>
    new Promise<string>((resolve, reject) => {
      call(async (one) => resolve(JSON.stringify(one))).catch(reject);
    }).then((text) => JSON.parse(text));
  return {
    ledger,
    stored,
    handlers,
    reserve: (body: object) => answer((send) => handlers.add(body, send)),
    unreserve: (address: string) => answer((send) => handlers.remove(address, send)),
    set: (name: string, body: object) => answer((send) => handlers.vms.set(name, body, send)),
    remove: (name: string) => answer((send) => handlers.vms.remove(name, send)),
    release: (name: string) => answer((send) => handlers.vms.release(name, send)),
    use: (guest: number, last: number) =>
      submit("REQUEST", () =>
        decideStatic(ledger, pool(), { mac: mac(guest), ip: at(last) }, moment),
      ),
    lease: (guest: number, last: number, hostname = "localhost") => {
      const owner = { kind: "guest", mac: mac(guest) } as const;
      const common = { pool: pool().name, sequence: last, since: START, until: START + DAY };
      const held = { ip: at(last), owner, mac: owner.mac, guest: { hostname }, routed: true };
      ledger.apply([putLease({ ...common, ...held, state: "leased" })]);
    },
  };
}

test("a name with a MAC labels the lease, and both stand for one reservation", async () => {
  const { ledger, lease, reserve, handlers } = node();
  lease(1, 3);
  const reserved = { ip: at(3), vm: "db", mac: mac(1), state: "leased" };
  expect(await reserve({ vm: "db", mac: mac(1) })).toMatchObject(reserved);
  expect(await reserve({ vm: "db" })).toMatchObject(reserved);
  expect(ledger.lease(at(3))?.guest).toEqual({ hostname: "localhost", vmID: "db" });
  await reserve({ vm: "db", mac: mac(2), ip: at(5) });
  expect(handlers.vms.list()).toEqual([
    { name: "db", macs: [mac(1), mac(2)], addresses: [at(3), at(5)], floating: [], sources: [] },
  ]);
});

test("a refused request changes nothing", async () => {
  const { stored, lease, reserve } = node();
  lease(1, 3);
  await reserve({ vm: "db", mac: mac(1) });
  const before = new Map(stored);
  await expect(reserve({ vm: "web", mac: mac(1) })).rejects.toThrow('belongs to the VM "db"');
  await expect(reserve({ vm: "web", mac: mac(2), ip: at(3) })).rejects.toThrow("already reserved");
  await expect(reserve({ vm: "web", floating: ["db"] })).rejects.toThrow("a reservation needs");
  await expect(reserve({ floating: [] })).rejects.toThrow("a reservation needs");
  await expect(reserve({ mac: mac(2), cluster: true })).rejects.toThrow("by name");
  await expect(reserve({ vm: "floating 10.9.0.4" })).rejects.toThrow("not a VM name");
  expect(stored).toEqual(before);
});

test("a reservation by name applies to the record's first MAC only", async () => {
  const { ledger, reserve, set } = node();
  const reserved = await reserve({ vm: "db" });
  await set("db", { macs: [mac(1), mac(2)] });
  const of = (guest: number) =>
    reservationFor(ledger, { owner: { kind: "guest", mac: mac(guest) }, mac: mac(guest) })?.ip;
  expect([of(1), of(2)]).toEqual([reserved.ip, undefined]);
  expect((await reserve({ vm: "db", mac: mac(1) })).ip).toBe(reserved.ip);
});

test("a guest's own host name is reported as untrusted, and no request scans the leases", async () => {
  const { ledger, lease, reserve, handlers } = node();
  lease(1, 3, "db's");
  const scan = vi.spyOn(ledger, "leases");
  const { ip: other, detail } = await reserve({ vm: "db's" });
  expect(other).not.toBe(at(3));
  expect(detail).toContain("untrusted");
  expect(detail).toContain(
    `--remove ${other} && cocoon-net reserve --vm 'db'\\''s' --mac ${mac(1)}`,
  );
  handlers.list();
  expect(scan).not.toHaveBeenCalled();
});

test("only the reserved MAC gets a static lease, which outlasts a release and not its reservation", async () => {
  const { ledger, lease, reserve, unreserve, use, release } = node();
  await reserve({ vm: "db", mac: mac(1), ip: at(4) });
  lease(1, 3);
  expect([await use(2, 4), await use(1, 5), await use(1, 4)]).toEqual([false, false, true]);
  expect(ledger.lease(at(3))).toMatchObject({ owner: { kind: "found" }, mac: mac(1) });
  expect((await release("db")).released).toEqual([]);
  expect(isStatic(ledger.lease(at(4))!)).toBe(true);
  await unreserve(at(4));
  expect(ledger.lease(at(4))).toMatchObject({ state: "leased", until: START + DAY });
});

test("a floating address is leased, routed without a neighbour, and ends with its last VM", async () => {
  const { ledger, reserve, remove, use, set } = node();
  await set("a", { macs: [mac(1)] });
  const first = await reserve({ floating: ["b", "a"] });
  expect(first).toMatchObject({ floating: ["a", "b"], state: "waiting" });
  expect(first.detail).toContain("cocoon-net vm set b --mac");
  expect((await reserve({ floating: ["a", "b"] })).ip).toBe(first.ip);
  expect(diffRoutes(ledger, [])).toEqual([{ op: "add", ip: first.ip }]);
  expect(await use(1, Number(first.ip.split(".")[3]))).toBe(false);
  await expect(reserve({ mac: mac(3), ip: first.ip })).rejects.toThrow("VMs a, b (floating)");
  expect((await remove("a")).floating).toEqual([first.ip]);
  expect(ledger.reservations.at(first.ip)?.members).toEqual(["b"]);
  await remove("b");
  // A VM may still have the address, so only evidence ends the lease, but without a grace period.
  const kept = ledger.lease(first.ip)!;
  expect([kept.state, isJudged(kept), judgedFrom(kept)]).toEqual(["leased", true, START]);
  await expect(remove("b")).rejects.toThrow("has no record");
});

test.each([
  ["10.9.0.3", "leased to"],
  ["10.9.0.99", "an address of this host"],
  ["10.9.0.255", "broadcast"],
  ["10.9.1.7", "outside this node's subnets"],
  ["fd00::1", "not an IPv4"],
])("%s cannot float", async (address, reason) => {
  const { lease, reserve } = node();
  lease(1, 3);
  await expect(reserve({ floating: ["a"], ip: address })).rejects.toThrow(reason);
});

test("neither a reboot nor a clock step ends a static or floating lease, and a shortened one is restored", async () => {
  const { ledger, reserve, use } = node();
  await reserve({ mac: mac(1), ip: at(4) });
  await use(1, 4);
  await reserve({ floating: ["a"], ip: at(5) });
  ledger.apply(clampTimes(ledger, { now: START, renewal: DAY / 2, leaseTime: DAY }));
  ledger.apply(shiftTimes(ledger, -20_000 * DAY));
  expect([...ledger.leases()].map(isStatic)).toEqual([true, true]);
  const needs = () => needsFloatingLease(ledger, pool(), ledger.reservations.at(at(5))!);
  expect(needs()).toBe(false);
  ledger.apply([putLease({ ...ledger.lease(at(5)), until: START + DAY } as Lease)]);
  expect(needs()).toBe(true);
  await reserve({ floating: ["a"], ip: at(5) });
  expect(needs()).toBe(false);
});

test("an interface with a new MAC keeps its reserved address", async () => {
  const { ledger, reserve, set } = node();
  await reserve({ vm: "db", mac: mac(1), ip: at(4) });
  expect((await set("db", { macs: [mac(2)] })).addresses).toEqual([at(4)]);
  expect([...ledger.reservations.all()]).toMatchObject([{ holder: { name: mac(2) } }]);
  expect(ledger.isFree(at(4))).toBe(false);
});

test("a floating address outside the pool does not count against it", async () => {
  const { ledger, reserve } = node();
  await reserve({ floating: ["a"], ip: at(200) });
  expect([ledger.lease(at(200))?.state, ledger.count(pool().name, "leased")]).toEqual([
    "leased",
    0,
  ]);
  expect(needsFloatingLease(ledger, pool("10.9.0.0/24"), ledger.reservations.at(at(200))!)).toBe(
    true,
  );
});

test.each([
  ["10.0.0.0/8", "overlaps the cluster's range 10.9.0.0/16"],
  ["169.254.169.254", "special-purpose"],
  ["0.0.0.0/0", "from /8 to /32"],
  ["192.168.1.1/24", "without host bits"],
  ["fd00::/64", "IPv4 prefix"],
])("%s is refused as a source", async (source, reason) => {
  await expect(node().set("router", { sources: [source] })).rejects.toThrow(reason);
});

test("a release ends DHCP leases, and removes only a record that holds nothing else", async () => {
  const { ledger, lease, set, release } = node();
  lease(1, 3);
  await set("a", { macs: [mac(1)] });
  await set("router", { sources: ["192.168.50.0/24"] });
  await set("router", { macs: [mac(2)] });
  expect([await release("a"), await release("router")]).toMatchObject([
    { released: [at(3)] },
    { released: [] },
  ]);
  expect([...ledger.vms.all()]).toEqual([
    { name: "router", macs: [mac(2)], sources: ["192.168.50.0/24"] },
  ]);
});

test("records survive the disk, a backup and a takeover", async () => {
  const { ledger, stored, reserve, set } = node();
  await set("a", { macs: [mac(1)], sources: ["192.168.50.7"] });
  await reserve({ floating: ["a", "b"] });
  await reserve({ vm: "c" });
  expect(await reserve({ vm: "c", cluster: true })).toMatchObject({ cluster: true });
  for (const [key, record] of stored)
    expect(decodeRecord(key, Buffer.from(encodeRecord(record)))).toEqual({ record });
  const records = [...stored.values()];
  expect(takeCopy(records, []).records).toEqual(records);
  const renamed = { kind: "vm", vm: { name: "z", macs: [mac(1)], sources: [] } } as const;
  expect(takeCopy(records, [renamed]).records.filter(({ kind }) => kind === "vm")).toEqual([
    renamed,
  ]);
  const copied = JSON.stringify([...ledger.reservations.all(), ...ledger.vms.all()]);
  const setup = JSON.parse(`{"records":${copied}}`);
  expect(inheritedRecords({ known: [], setup }, START, START)).toEqual(
    expect.arrayContaining(records.filter(({ kind }) => kind !== "lease")),
  );
});
