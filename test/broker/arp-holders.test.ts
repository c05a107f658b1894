// Which ports the broker asks by ARP before it gives an address, and what it keeps of their answers.

import { expect, onTestFinished, test } from "vitest";
import { type Ip, type Mac, ip } from "#core/address/address.ts";
import { decideAttach } from "#core/decide/attach.ts";
import { decideReserve } from "#core/decide/reserve.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { pause } from "#io/wait.ts";
import { createArpHolders } from "#broker/holders/arp-holders.ts";
import { forOperator, submitChecked } from "#broker/leasing/holder-check.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import type { ArpAnswer } from "#broker/node/port-kernel.ts";
import { START, at, commit, container, mac, pool, stamp } from "#test/core/lease-fixtures.ts";

const PORT = 7;
const ours = pool("10.9.0.0/24");
const host = (number: number) => ip(`10.9.0.${number}`);

/** A bridge with one port. `holderOf` answers its questions, after `timing.delay` milliseconds. */
function bridgeWith(link: object, holderOf: (wanted: Ip) => Mac | undefined, isChecked = false) {
  const ledger = new Ledger();
  const port = { index: PORT, name: "port", carrier: true, ...link };
  const scans: number[] = [];
  const timing = { now: START, delay: 0 };
  const answers: (ArpAnswer & { due: number })[] = [];
  const holders = createArpHolders({
    bridge: {
      links: {
        bridge: { index: 1, mac: mac(9) },
        get: () => port,
        all: () => [port],
        isOnBridge: () => true,
      },
      table: { macsOn: () => new Set(), presentOn: () => PORT, tiedMac: () => undefined },
      leases: { holds: () => false },
      groups: { siblingIps: () => [] },
      options: { ledger, pool: ours, limit: 32, now: () => timing.now },
    } as never,
    wire: {
      scan: async () => {},
      listen: () => ({
        ask(_link, questions) {
          scans.push(questions.length);
          const due = performance.now() + timing.delay;
          for (const { wanted } of questions) {
            const holder = holderOf(wanted);
            if (holder !== undefined) answers.push({ port: PORT, ip: wanted, mac: holder, due });
          }
        },
        read(heard) {
          while ((answers[0]?.due ?? Infinity) <= performance.now()) heard(answers.shift()!);
        },
        [Symbol.dispose]() {},
      }),
    },
    file: { read: async () => [], write: async () => {} },
    isChecked: () => isChecked,
    isExplained: () => false,
    readNamespaces: () => {},
    gatewayOf: () => host(1),
    limited: () => {},
    trouble: (error) => expect.unreachable(error.message),
  });
  holders.setLink(PORT);
  const leasing: Pick<Leasing, "ledger" | "submit"> = {
    ledger,
    submit: async (_verb, decide) => commit(ledger, decide(ledger, at(0))),
  };
  async function add(id: string) {
    const outcome = await submitChecked(leasing, { holders }, "ADD", (state, moment) =>
      decideAttach(
        state,
        {
          owner: container(id),
          attachment: { netns: "/x", stamp: stamp(1) },
          pool: ours,
          requested: [],
          strict: false,
        },
        moment,
      ),
    );
    return outcome.kind === "attached" ? outcome.leases[0]?.ip : outcome.error.code;
  }
  const reserve = (wanted: Ip, name: Mac) =>
    forOperator(leasing as never, holders).submit("RESERVE", (state) =>
      decideReserve(state, ours, { ip: wanted, holder: { kind: "mac", name } }),
    );
  return { holders, ledger, scans, timing, add, reserve };
}

test("an ADD asks nothing beside pods and checked VMs, and a reservation asks the VMs", async () => {
  const pods = bridgeWith({ kind: "veth", name: "veth0123abcd" }, () => mac(1));
  const vms = bridgeWith({ kind: "tun" }, () => mac(1), true);
  expect([await pods.add("a"), await vms.add("a")]).toEqual([host(2), host(2)]);
  expect([...pods.scans, ...vms.scans]).toEqual([]);
  expect(await vms.reserve(host(9), mac(2))).toMatchObject({
    message: expect.stringContaining("in use on port port"),
  });
  expect(await vms.reserve(host(9), mac(1))).toMatchObject({ ip: host(9) });
});

test("a hundred ADDs share their questions, also where the NIC is checked", async () => {
  const held = [2, 3, 50].map(host);
  const { add, scans } = bridgeWith(
    { kind: "" },
    (one) => (held.includes(one) ? mac(1) : undefined),
    true,
  );
  const given = new Set(await Promise.all(Array.from({ length: 100 }, (_, id) => add(`${id}`))));
  const free = Array.from({ length: 103 }, (_, place) => host(2 + place));
  expect(given).toEqual(new Set(free).difference(new Set(held)));
  // Three rounds of two attempts.
  expect(scans.length).toBeLessThanOrEqual(6);
});

test.each([
  ["a VM", "tun", () => mac(1), 32],
  ["a MAC behind a NIC", "", () => mac(1), 32],
  ["many MACs behind a NIC", "", (wanted: Ip) => mac(Number(wanted.split(".")[3])), 126],
])("the answers of %s do not exhaust the pool", async (_who, kind, holderOf, kept) => {
  const { add, holders } = bridgeWith({ kind }, holderOf);
  expect(await add("a")).toBe(host(2 + kept));
  expect(holders.limitedPorts()).toEqual(["port"]);
});

test("a paused VM on an unchecked tap keeps the address of its expired lease", async () => {
  const { add, holders } = bridgeWith({ kind: "tun" }, () => undefined);
  holders.expired(mac(1), host(2));
  expect(await add("a")).toBe(host(3));
});

/** Runs the tasks until they have asked ahead of time, and waited for the answers. */
async function askAhead({ holders, scans }: ReturnType<typeof bridgeWith>) {
  const stop = new AbortController();
  const running = holders.run(stop.signal);
  onTestFinished(() => (stop.abort(), running));
  await expect.poll(() => scans.length).toBe(4);
  await pause(150, stop.signal);
  expect(scans.splice(0)).toEqual([128, 125, 128, 125]);
}

test("a slow holder is found ahead of time, and a request then asks only once", async () => {
  const lan = bridgeWith({ kind: "" }, (one) => (one === host(2) ? mac(1) : undefined));
  lan.timing.delay = 50;
  await askAhead(lan);
  expect(await lan.add("a")).toBe(host(3));
  expect(await lan.reserve(host(200), mac(2))).toMatchObject({ ip: host(200) });
  expect(lan.scans).toHaveLength(2);
});

test("a new holder is avoided if it answers at once, and is recorded if it answers late", async () => {
  const held = new Set<Ip>();
  const lan = bridgeWith({ kind: "" }, (one) => (held.has(one) ? mac(1) : undefined));
  await askAhead(lan);
  held.add(host(2)).add(host(40));
  expect(await lan.add("a")).toBe(host(3));
  lan.timing.delay = 1_000;
  expect(await lan.reserve(host(40), mac(2))).toMatchObject({ ip: host(40) });
  await expect.poll(() => lan.ledger.holders.has(host(40))).toBe(true);
});

test("a question that is a minute old no longer spares a request the long wait", async () => {
  const held = new Set<Ip>();
  const lan = bridgeWith({ kind: "" }, (one) => (held.has(one) ? mac(1) : undefined));
  await askAhead(lan);
  held.add(host(2));
  Object.assign(lan.timing, { delay: 50, now: START + 60_000 });
  expect(await lan.add("a")).toBe(host(3));
});

test("a reservation asks checked VMs only once", async () => {
  const vms = bridgeWith({ kind: "tun" }, () => undefined, true);
  await vms.reserve(host(9), mac(1));
  expect(vms.scans).toHaveLength(1);
});
