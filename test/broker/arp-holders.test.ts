// Which ports the broker asks by ARP before it gives an address, and what it keeps of their answers.

import { expect, test } from "vitest";
import { type Ip, type Mac, ip } from "#core/address/address.ts";
import { decideAttach } from "#core/decide/attach.ts";
import { decideReserve } from "#core/decide/reserve.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { createArpHolders } from "#broker/holders/arp-holders.ts";
import { forOperator, submitChecked } from "#broker/leasing/holder-check.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { START, at, commit, container, mac, pool, stamp } from "#test/core/lease-fixtures.ts";

const PORT = 7;
const ours = pool("10.9.0.0/24");
const host = (number: number) => ip(`10.9.0.${number}`);

/** A bridge with one port. `holderOf` answers its questions. */
function bridgeWith(link: object, holderOf: (wanted: Ip) => Mac | undefined, isChecked = false) {
  const ledger = new Ledger();
  const port = { index: PORT, name: "port", carrier: true, ...link };
  const scans: number[] = [];
  const holders = createArpHolders({
    bridge: {
      links: {
        bridge: { index: 1, mac: mac(9) },
        get: () => port,
        all: () => [port],
        isOnBridge: () => true,
      },
      table: { macsOn: () => new Set(), presentOn: () => PORT },
      leases: { holds: () => false },
      groups: { siblingIps: () => [] },
      options: { ledger, pool: ours, limit: 32, now: () => START },
    } as never,
    wire: {
      async scan(_link, questions, answered) {
        scans.push(questions.length);
        await new Promise(setImmediate);
        for (const { wanted } of questions) {
          const holder = holderOf(wanted);
          if (holder !== undefined) answered({ port: PORT, ip: wanted, mac: holder });
        }
      },
      listen: () => expect.unreachable(),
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
  return { holders, scans, add, reserve };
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
  expect(scans.length).toBeLessThanOrEqual(3);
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
