// DHCPv6 and DHCPv4 on one ledger: one lease in either order, which lasts while either family uses it.

import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { type Ip, ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { addressOfGuest } from "#core/decide/vm.ts";
import { dhcp6End } from "#core/ledger/lease.ts";
import { leaseKey } from "#core/ledger/record.ts";
import { HOUR, MINUTE } from "#core/time.ts";
import { Tally } from "#broker/dhcp/counters.ts";
import { Dhcp6Server } from "#broker/dhcp6/server.ts";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { address, vmNode } from "#test/broker/vm-node.ts";
import { START, mac, pool } from "#test/core/lease-fixtures.ts";
import { type MessageParts, type MessageType, clientMessage, decodeReply6 } from "./wire.ts";

const PREFIX = prefixOf(ip("fd00:9::"), 112);
/** Twice as long as the VMs' DHCPv4 leases. */
const SECONDS = 7_200;
const SETTINGS = {
  prefix: PREFIX,
  subnets: [prefixOf(ip("10.9.0.0"), 24)],
  leaseSeconds: SECONDS,
  dns: [ip("fd00::53")],
  ntp: [],
  search: [],
};
const NOT_ON_LINK = 4;
const twin = (ipv4: string) => twinOf(PREFIX, ip(ipv4));

async function dualNode(isMoving = (): boolean => false) {
  const node = await vmNode();
  const { vms, ledger, kernel, leasing } = node;
  const tally = new Tally(() => undefined);
  const ports = new Map<number, number>();
  const replies: Buffer[] = [];
  const heldBy = (guest: number) => addressOfGuest(ledger, pool(), mac(guest));
  let [asked, dropped] = [0, 0];
  const server = new Dhcp6Server({
    leasing: vms,
    addressOf: (one) => addressOfGuest(ledger, pool(), one),
    isMoving,
    send: (_client, datagram) => replies.push(datagram),
    tally,
    now: () => leasing.moment().now,
  });
  function portOf(guest: number): number {
    const port = ports.get(guest) ?? kernel.addTap();
    if (!ports.has(guest)) kernel.setCarrier(port, true);
    ports.set(guest, port);
    return port;
  }
  async function six(guest: number, type: MessageType, parts?: MessageParts, via = guest) {
    const client = { port: portOf(via), mac: mac(guest), ip: ip("fe80::5") };
    const before = replies.length;
    server.receive(client, clientMessage(type, parts), SETTINGS);
    // Every request ends as a reply or as a counted drop.
    for (asked++; replies.length + dropped < asked; await setImmediate())
      dropped = tally.dropped.values().reduce((sum, count) => sum + count, 0);
    const reply = replies[before];
    return reply && decodeReply6(reply);
  }
  const bind4 = (guest: number, wanted: Ip, mode: "selecting" | "renewing") =>
    vms.bind({ mac: mac(guest), ip: wanted, mode, seconds: 3_600 }, portOf(guest));
  async function four(guest: number): Promise<Ip> {
    const offer = await vms.offer({ mac: mac(guest) }, portOf(guest));
    if (offer.kind !== "offer") throw new Error(offer.kind);
    expect(await bind4(guest, offer.ip, "selecting")).toMatchObject({ kind: "bound" });
    return offer.ip;
  }
  const giveUp4 = (how: "release" | "decline", guest: number, held: Ip) =>
    vms[how]({ mac: mac(guest), ip: held }, portOf(guest));
  const rapid = (guest: number) => six(guest, "solicit", { rapid: true });
  return { ...node, tally, heldBy, six, rapid, four, bind4, giveUp4 };
}

test.each(["4 first", "6 first", "at once"])("one lease for both exchanges: %s", async (order) => {
  const { six, four, reserve, ledger } = await dualNode();
  await reserve(2, address(5));
  for (const guest of [1, 2]) {
    const exchange = async () => {
      const advertise = await six(guest, "solicit");
      const addresses = Object.keys(advertise?.addresses ?? {});
      expect(advertise?.type).toBe("advertise");
      return six(guest, "request", { addresses });
    };
    if (order === "4 first") await four(guest);
    if (order === "6 first") await exchange();
    const [held, reply] = await Promise.all([four(guest), exchange()]);
    expect(reply).toMatchObject({ type: "reply", dns: "fd00::53" });
    expect(reply?.addresses).toEqual({ [twin(held)]: SECONDS });
    expect(held === address(5)).toBe(guest === 2);
    expect(ledger.heldByGuest(mac(guest))).toMatchObject([{ ip: held, until: START + 2 * HOUR }]);
  }
});

test("port and MAC identify a VM, and its DUID does not", async () => {
  const { six, rapid, heldBy, tally } = await dualNode();
  const [one, clone] = [await rapid(1), await rapid(2)];
  expect(one?.rapid).toBe(true);
  expect(clone?.addresses).not.toEqual(one?.addresses);
  const client = "00030001525400000099";
  expect(await six(1, "solicit", { client })).toMatchObject({ client, addresses: one?.addresses });
  const addresses = Object.keys(one?.addresses ?? {});
  expect(await six(1, "rebind", { addresses }, 2)).toBeUndefined();
  expect(tally.dropped.get("wrong-port")).toBe(1);
  await six(1, "release", { addresses }, 2);
  await six(2, "release", { addresses });
  expect([heldBy(1), heldBy(2)]).not.toContain(undefined);
});

test.each([4, 6])("the lease ends with the second RELEASE, after IPv%i's", async (first) => {
  const { six, rapid, four, giveUp4, heldBy } = await dualNode();
  const held = await four(1);
  await rapid(1);
  const releases = [
    () => giveUp4("release", 1, held),
    () => six(1, "release", { addresses: [twin(held)] }),
  ];
  if (first === 6) releases.reverse();
  await releases[0]?.();
  await releases[0]?.();
  expect(heldBy(1)).toBe(held);
  await releases[1]?.();
  expect(heldBy(1)).toBeUndefined();
});

test("the lease lasts as long as the twin's lifetime, and no longer", async () => {
  const { rapid, four, bind4, giveUp4, heldBy, pass } = await dualNode();
  const [one, two] = [await four(1), await four(2)];
  await Promise.all([rapid(1), rapid(2)]);
  await giveUp4("release", 1, one);
  await pass(110 * MINUTE);
  expect([heldBy(1), heldBy(2)]).toEqual([one, two]);
  await bind4(2, two, "renewing");
  await pass(11 * MINUTE);
  expect([heldBy(1), heldBy(2)]).toEqual([undefined, two]);
  await giveUp4("release", 2, two);
  expect(heldBy(2)).toBeUndefined();
});

test("after a DHCPv4 DECLINE the old twin is withheld, and the next Renew replaces it", async () => {
  const { six, rapid, four, giveUp4, ledger } = await dualNode();
  const old = await four(1);
  expect((await rapid(1))?.renewal).toBe(30);
  await giveUp4("decline", 1, old);
  const next = await four(1);
  expect(ledger.lease(old)).toMatchObject({ state: "quarantined", until: START + 2 * HOUR });
  const reply = await six(1, "renew", { addresses: [twin(old)] });
  expect(reply?.addresses).toEqual({ [twin(next)]: SECONDS, [twin(old)]: 0 });
});

test("a DHCPv6 Decline quarantines the address only if the VM has no IPv4 on it", async () => {
  const { six, rapid, four, heldBy, ledger } = await dualNode();
  const dual = await four(1);
  await Promise.all([rapid(1), rapid(2)]);
  const alone = heldBy(2) ?? dual;
  await six(1, "decline", { addresses: [twin(dual)] });
  await six(2, "decline", { addresses: [twin(alone)] });
  expect([dual, alone].map((one) => ledger.lease(one)?.state)).toEqual(["leased", "quarantined"]);
});

test("DHCPv6 does not take a running VM to its new reservation; DHCPv4 does", async () => {
  const { rapid, four, reserve, ledger } = await dualNode();
  const old = await four(1);
  await reserve(1, address(5));
  expect((await rapid(1))?.addresses).toEqual({ [twin(old)]: SECONDS });
  expect(await four(1)).toBe(address(5));
  expect(ledger.lease(old)).toMatchObject({ state: "quarantined", until: START + 2 * HOUR });
  await reserve(2, old).catch(() => undefined);
  expect(await four(2)).not.toBe(old);
});

test("a Renew writes only in the second half of the lifetime, and the record keeps it", async () => {
  const { six, rapid, heldBy, ledger, pass } = await dualNode();
  await rapid(1);
  const held = heldBy(1) ?? address(1);
  const renew = async () => (await six(1, "renew", { addresses: [twin(held)] }))?.addresses;
  const first = ledger.lease(held);
  await pass(10 * MINUTE);
  expect(await renew()).toEqual({ [twin(held)]: SECONDS - 600 });
  expect(ledger.lease(held)).toBe(first);
  await pass(HOUR);
  expect(await renew()).toEqual({ [twin(held)]: SECONDS });
  const lease = ledger.lease(held);
  expect(dhcp6End(lease)).toBe(START + 190 * MINUTE);
  const record = lease && ({ kind: "lease", lease } as const);
  expect(record && decodeRecord(leaseKey(held), Buffer.from(encodeRecord(record)))).toEqual({
    record,
  });
});

test("Confirm and Rebind take a free address, and never another VM's", async () => {
  const { six, heldBy } = await dualNode();
  const addresses = [twin(address(4))];
  expect((await six(1, "confirm", { addresses }))?.status).toBe(0);
  expect(heldBy(1)).toBe(address(4));
  expect((await six(2, "confirm", { addresses }))?.status).toBe(NOT_ON_LINK);
  expect(heldBy(2)).toBeUndefined();
  const reply = await six(2, "rebind", { addresses });
  expect(reply?.addresses).toEqual({ [twin(heldBy(2) ?? "")]: SECONDS, [twin(address(4))]: 0 });
});

test("a VM whose address is on another node gets no answer and no second lease", async () => {
  const { six, rapid, heldBy, ledger } = await dualNode(() => true);
  for (const type of ["renew", "rebind", "confirm"] as const)
    expect(await six(1, type, { addresses: [twin("10.9.1.4")] })).toBeUndefined();
  expect([heldBy(1), ledger.offers.of(mac(1))]).toEqual([undefined, undefined]);
  expect(Object.keys((await rapid(2))?.addresses ?? {})).toEqual([twin(heldBy(2) ?? "")]);
});

test("settings need no lease, prefixes are refused, and every drop is counted", async () => {
  const { six, rapid, heldBy, tally } = await dualNode();
  expect(await six(1, "information-request", { client: "" })).toMatchObject({ dns: "fd00::53" });
  expect(heldBy(1)).toBeUndefined();
  expect((await six(1, "solicit", { prefixes: true, rapid: true }))?.prefixStatus).toBe(6);
  await six(1, "request", { server: "000300010200000000ff" });
  await six(1, "renew", { server: "" });
  await six(1, "solicit", { client: "" });
  for (let count = 0; count < 7; count++) await six(1, "solicit");
  for (const guest of [2, 3, 4, 5, 6]) await rapid(guest);
  expect(Object.fromEntries(tally.dropped)).toEqual({
    "other-server": 1,
    "server-id": 1,
    malformed: 1,
    rate: 1,
    exhausted: 1,
  });
  expect(tally.received["v6-solicit"]).toBe(13);
});

test("a VM that uses a static IPv4 address without a lease gets the twin of that one", async () => {
  const { rapid, heldBy, ledger } = await dualNode();
  ledger.holders.add(address(4), { ports: ["tap"], macs: [mac(1)], isChecked: false });
  await rapid(1);
  expect(heldBy(1)).toBe(address(4));
});
