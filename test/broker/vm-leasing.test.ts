// Early reuse, the limits of additional MACs, adoption by ARP, and reservations.

import { describe, expect, test } from "vitest";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { decideLabel } from "#core/decide/label.ts";
import { decideUnreserve } from "#core/decide/reserve.ts";
import { takeCopy } from "#core/decide/take-copy.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { recordKey } from "#core/ledger/record.ts";
import { DAY } from "#core/time.ts";
import { isTaken, mac, pool } from "#test/core/lease-fixtures.ts";
import { address, vmNode } from "./vm-node.ts";

/** Guest N has 10.9.0.N. */
async function filled(guests = [2, 3, 4, 5, 6]) {
  const node = await vmNode();
  for (const guest of guests) await node.boot(guest);
  return node;
}

describe("early reuse", () => {
  test("takes the lease whose port has been gone longest, and only when nothing else is free", async () => {
    const node = await filled([2, 3, 4, 5]);
    node.depart(4, 2, 3);
    expect(await node.boot(6)).toBe(address(6));
    expect(await node.boot(3)).toBe(address(3));
    expect(await node.boot(7)).toBe(address(4));
    expect(node.filter.blocked).toEqual([address(4)]);
    expect(await node.request(4, address(4), "renewing")).toBe("refused");
  });

  test("serves a VM, a pod and a reservation that come together", async () => {
    const node = await filled();
    node.depart(2, 3, 4, 5);
    expect(node.containers.available(pool())).toBeGreaterThan(0n);
    const given = await Promise.all([node.boot(7), node.add("pod"), node.reserve(8)]);
    expect(new Set(given)).toEqual(new Set([2, 3, 4].map(address)));
    expect(node.ledger.heldByGuest(mac(5))).toHaveLength(1);
  });

  test("ends one lease for a VM that repeats its DISCOVER", async () => {
    const node = await filled();
    node.depart(2, 3, 4);
    await Promise.all([node.boot(7), node.boot(7), node.boot(7)]);
    expect(node.filter.blocked).toEqual([address(2)]);
  });

  test("spares a reserved lease, and a holder that cannot be blocked", async () => {
    const node = await filled();
    await node.reserve(2);
    node.depart(2, 3);
    node.filter.works = false;
    expect(await node.boot(7)).toBe("exhausted");
    node.filter.works = true;
    expect(await node.boot(7)).toBe(address(3));
    expect(node.ledger.heldByGuest(mac(2))).toHaveLength(1);
  });

  test("spares a VM that returns before the release is decided", async () => {
    const node = await filled();
    node.depart(2);
    expect(await Promise.all([node.boot(7), node.boot(2)])).toEqual(["exhausted", address(2)]);
  });
});

test("an additional MAC keeps its lease, but takes nothing from the last tenth", async () => {
  const node = await filled([2, 3, 4]);
  expect(await node.boot(5, undefined, true)).toBe(address(5));
  expect(await node.boot(7, undefined, true)).toBe("limited");
  expect(await node.request(7, address(6), "renewing", true)).toBe("refused");
  expect(await node.boot(6)).toBe(address(6));
  node.depart(2);
  expect(await node.boot(7, undefined, true)).toBe("limited");
  expect(await node.boot(5, undefined, true)).toBe(address(5));
});

test("an ARP answer becomes a lease, never overrides one, and two answers quarantine the address", async () => {
  const node = await filled([2]);
  const answers = (
    [
      [2, 7],
      [3, 8],
      [3, 9],
      [4, 10],
      [5, 10],
      [1, 11],
    ] as const
  ).map(([last, guest]) => ({ ip: address(last), mac: mac(guest) }));
  expect((await node.adopt(answers)).contested).toEqual([address(2), address(3)]);
  expect(node.ledger.lease(address(3))?.state).toBe("quarantined");
  expect(await node.boot(2)).toBe(address(2));
  expect(await node.boot(7)).toBe(address(6));
  expect(await node.request(10, address(5), "renewing")).toBe("bound");
  expect(node.ledger.lease(address(4))).toMatchObject({ state: "leased", mac: mac(10) });
});

test("an adopted lease lasts while its VM runs, until that VM asks by DHCP", async () => {
  const node = await vmNode();
  // The offers keep the MACs on their ports.
  for (const guest of [2, 3, 4]) await node.offer(guest);
  await node.adopt([2, 3, 4].map((guest) => ({ ip: address(guest), mac: mac(guest) })));
  const record = { kind: "lease", lease: node.ledger.lease(address(2))! } as const;
  expect(decodeRecord(recordKey(record), Buffer.from(encodeRecord(record)))).toEqual({ record });
  node.depart(3);
  await node.request(4, address(4), "renewing");
  await node.pass(7 * DAY);
  const states = [2, 3, 4].map((guest) => node.ledger.lease(address(guest))?.state);
  expect(states).toEqual(["leased", "cooling", "cooling"]);
});

describe("a reservation", () => {
  test("keeps its address from other guests and pods, free or cooling, until it is removed", async () => {
    const node = await filled([2, 3, 4, 5]);
    const reserved = await node.reserve(9);
    for (const _ of ["free", "cooling"]) {
      expect(await node.boot(7)).toBe("exhausted");
      expect(await node.request(7, reserved, "renewing")).toBe("refused");
      await expect(node.add("pod")).rejects.toThrow("no IP addresses");
      await expect(node.add("pod", undefined, reserved)).rejects.toThrow(mac(9));
      expect(node.containers.available(pool())).toBe(0n);
      expect(await node.boot(9)).toBe(reserved);
      await node.release(9, reserved);
    }
    await node.leasing.submit("RESERVE", (ledger, moment) =>
      decideUnreserve(ledger, reserved, moment),
    );
    expect(await node.boot(7)).toBe(reserved);
  });

  test("moves a running VM only when it restarts its network", async () => {
    const node = await filled([2]);
    await node.reserve(2, address(5));
    expect(node.reservations.list()[0]?.detail).toContain(`keeps ${address(2)}`);
    expect(await node.request(2, address(2), "renewing")).toBe("bound");
    expect(await node.request(2, address(2), "init-reboot")).toBe("refused");
    expect(await node.boot(2)).toBe(address(5));
    expect(node.ledger.lease(address(2))?.state).toBe("cooling");
  });

  test("by a label pins the VM's address, also after its lease has expired", async () => {
    const node = await filled([2, 3]);
    await node.leasing.submit("LABEL", (ledger) =>
      decideLabel(ledger, { ip: address(3), vmID: "db" }),
    );
    await expect(node.reserve("web", address(3))).rejects.toThrow("leased to db");
    expect(await node.reserve("db")).toBe(address(3));
    await expect(node.reserve("db", address(4))).rejects.toThrow("reserved for VM db");
    await expect(node.reserve(3)).rejects.toThrow("reserved for VM db");
    await expect(node.reserve("web", address(1))).rejects.toThrow("of this node's pool");
    await node.pass(DAY);
    await node.pass(DAY);
    expect(await node.boot(3)).toBe(address(3));
  });

  test("by a label follows each new MAC after a release or a reboot of the guest", async () => {
    const node = await vmNode();
    const reserved = await node.reserve("db", address(6));
    for (const guest of [2, 3]) {
      const ip = address(guest);
      expect(await node.boot(guest)).toBe(ip);
      await node.leasing.submit("LABEL", (ledger) => decideLabel(ledger, { ip, vmID: "db" }));
      await node.release(guest, ip);
      expect(await node.boot(guest)).toBe(reserved);
      expect(node.ledger.lease(reserved)?.guest?.vmID).toBe("db");
      node.depart(guest);
    }
    const ip = address(4);
    expect(await node.boot(4)).toBe(ip);
    await node.leasing.submit("LABEL", (ledger) => decideLabel(ledger, { ip, vmID: "db" }));
    expect(await node.request(4, ip, "init-reboot")).toBe("refused");
    expect(await node.boot(4)).toBe(reserved);
  });

  test("whose address has left the pool is not confirmed again", async () => {
    const node = await vmNode();
    node.ledger.apply([{ op: "put", record: record("db", 99) }]);
    await expect(node.reserve("db")).rejects.toThrow("has left this node's pool");
  });

  test("whose address is quarantined leaves its VM an ordinary address", async () => {
    const node = await filled([2]);
    await node.decline(2, await node.reserve(2));
    expect(node.reservations.list()[0]?.state).toBe("unavailable");
    expect(await node.boot(2)).toBe(address(3));
  });

  const record = (name: string, last: number) =>
    ({
      kind: "reservation",
      reservation: { ip: address(last), holder: { kind: "vm", name }, lastUser: mac(1) },
    }) as const;

  test("is stored as a cursor, which older releases keep", () => {
    const stored = record("a b", 2);
    const [key, text] = [recordKey(stored), encodeRecord(stored)];
    expect([key, text]).toEqual([
      "cursor reserved:vm a b",
      `[1,"reserved:vm a b","10.9.0.2","${mac(1)}"]`,
    ]);
    expect(decodeRecord(key, Buffer.from(text))).toEqual({ record: stored });
    const ledger = new Ledger();
    ledger.fill([stored]);
    expect(isTaken(ledger, address(2))).toBe(true);
  });

  test("from a backup yields to a newer one for its address or holder", () => {
    const present = [record("a", 2)];
    const taken = takeCopy([record("a", 3), record("b", 2), record("c", 4)], present);
    expect(taken).toMatchObject({ records: [...present, record("c", 4)], reservations: 1 });
  });
});
