// `vm attach` on a disk and a kernel in memory: failed commits, expiry, reboots and races.

import { expect, test, vi } from "vitest";
import type { Mac } from "#core/address/address.ts";
import { carriedWith, decideTakeRecord } from "#core/decide/carried-vm.ts";
import { decideReuse } from "#core/decide/reuse.ts";
import { decideEndAbandoned } from "#core/decide/vm-ports.ts";
import { decideSetVm } from "#core/decide/vm-record.ts";
import { type LedgerRecord, recordKey } from "#core/ledger/record.ts";
import { DAY } from "#core/time.ts";
import { createLeaseExtender } from "#broker/leasing/lease-extender.ts";
import { PortAttacher, type PortRequest } from "#broker/leasing/port-attacher.ts";
import type { PortPlugs } from "#broker/node/port-kernel.ts";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { ALLOCATE, type Verdict } from "#core/holdings/verdict.ts";
import { mac, pool } from "#test/core/lease-fixtures.ts";
import { address, vmNode } from "./vm-node.ts";

async function attachingNode() {
  const node = await vmNode();
  const { kernel, ledger, leasing } = node;
  const plugs: PortPlugs = {
    find(name) {
      const link = kernel.links.values().find((one) => one.name === name);
      return link && { ...link, mac: mac(250), up: true, mtu: 1_500, master: link.bridge };
    },
    hasAddress: () => false,
    setMaster: ({ index }, master) => kernel.setOnBridge(index, master !== undefined),
    setUp: () => undefined,
  };
  const gate = { verdict: (): Verdict => ALLOCATE };
  const policies = { enforced: async () => undefined, routers: () => [] };
  const undoWarnings: string[] = [];
  const ports = new PortAttacher({
    ...node,
    warn: (message) => void undoWarnings.push(message),
    policies,
    pool: pool(),
    plugs,
    gate,
    seconds: () => 3_600,
  });
  const indexOf = (name: string): number => plugs.find(name)?.index ?? 0;
  return {
    ...node,
    plugs,
    gate,
    ports,
    undoWarnings,
    indexOf,
    attach(name: string, port: string, more: Partial<PortRequest> = {}) {
      if (indexOf(port) === 0) kernel.setOnBridge(kernel.addTap(port), false);
      return ports.attach({ name, port, ...more });
    },
    delete(port: string) {
      kernel.remove(indexOf(port));
      node.bridge.links.catchUp();
      node.guards.ports.sync();
    },
    setVm: (name: string, macs: Mac[]) =>
      leasing.submit("RESERVE", (state) => decideSetVm(state, { name, macs })),
    endAbandoned: (name: string) =>
      leasing.submit("FORGET", (state) => decideEndAbandoned(state, [name], node.bridge.attached)),
    leased: () => [...ledger.leases()].filter(({ state }) => state === "leased").length,
  };
}

test("DHCP confirms an attached VM's address without a commit", async () => {
  const node = await attachingNode();
  const { mac: own, ip = address(0) } = await node.attach("vm", "tap");
  const port = node.indexOf("tap");
  node.kernel.setCarrier(port, true);
  const submit = vi.spyOn(node.leasing, "submit");
  expect(node.vms.offer({ mac: own }, port)).toMatchObject({ kind: "offer", ip });
  const request = { mac: own, ip, mode: "selecting", seconds: 60 } as const;
  expect(await node.vms.bind(request, port)).toEqual({ kind: "bound", ip, seconds: 60 });
  expect(await node.vms.offer({ mac: mac(7) }, port)).toEqual({ kind: "refused" });
  expect(submit).not.toHaveBeenCalled();
});

test("the lease lasts as long as the port, and the record as long as the lease", async () => {
  const node = await attachingNode();
  const options = { ...node, kernel: node.kernel.calls, gatewayOf: () => address(1) };
  const extend = createLeaseExtender({ ...options, seconds: () => 3_600 });
  await node.attach("vm", "tap");
  await node.pass(1_801_000);
  await extend(new AbortController().signal);
  await node.pass(3_000_000);
  node.delete("tap");
  await node.endAbandoned("vm");
  expect([node.leased(), node.ledger.vms.get("vm")?.name]).toEqual([1, "vm"]);
  await node.pass(DAY);
  await node.endAbandoned("vm");
  expect([node.leased(), node.ledger.vms.get("vm")]).toEqual([0, undefined]);
});

test("a new MAC replaces that of a deleted port, and keeps its address or reservation", async () => {
  const node = await attachingNode();
  const { ip } = await node.attach("vm", "tap", { mac: mac(1) });
  await node.reserve(1);
  node.delete("tap");
  expect(await node.attach("vm", "other", { mac: mac(2) })).toMatchObject({ ip, nic: 0 });
  expect(node.ledger.vms.get("vm")?.macs).toEqual([mac(2)]);
  expect([...node.ledger.reservations.all()]).toMatchObject([{ ip, holder: { name: mac(2) } }]);
  expect(node.leased()).toBe(1);
});

test("the operator's record and MACs stay, and those of `attach` leave with their port", async () => {
  const node = await attachingNode();
  await node.setVm("vm", [mac(1)]);
  const reserved = await node.reserve("vm");
  expect(await node.attach("vm", "second", { mac: mac(2) })).toMatchObject({ nic: 1 });
  expect(await node.attach("vm", "first")).toMatchObject({ mac: mac(1), ip: reserved, nic: 0 });
  expect(await node.ports.detach("vm")).toHaveLength(2);
  expect(node.ledger.vms.get("vm")).toMatchObject({ macs: [mac(1)], ports: [] });

  const { mac: own } = await node.attach("kept", "third");
  await node.setVm("kept", [own]);
  await node.ports.detach("kept");
  expect(node.ledger.vms.get("kept")?.macs).toEqual([own]);
});

test("a record that has moved here ends with its lease, unless either node's operator wrote it", async () => {
  const [from, to] = [await attachingNode(), await attachingNode()];
  await to.setVm("named", [mac(2)]);
  for (const [place, name] of ["vm", "named"].entries()) {
    const { mac: own, ip } = await from.attach(name, name, { mac: mac(place + 1) });
    const { record } = carriedWith(from.ledger, ip!, own)!;
    await to.leasing.submit("RESERVE", (state) => decideTakeRecord(state, record!, false));
  }
  expect([...to.ledger.vms.all()]).toEqual([
    { name: "named", macs: [mac(2)], sources: [] },
    { name: "vm", macs: [mac(1)], sources: [], transient: true },
  ]);
  expect(await to.attach("vm", "tap", { mac: mac(3) })).toMatchObject({ nic: 0 });
});

test("a running VM is attached with its own MAC and keeps its address", async () => {
  const node = await attachingNode();
  const ip = await node.boot(1, { name: "tap" });
  expect(await node.attach("vm", "tap", { mac: mac(1) })).toMatchObject({ ip });
});

test("a fork that has started with a gone parent's MAC gives it back when it is attached", async () => {
  const node = await attachingNode();
  const parent = await node.attach("parent", "old", { mac: mac(1) });
  node.delete("old");
  await node.boot(1, { name: "fork" });
  expect((await node.attach("fork", "fork")).ip).not.toBe(parent.ip);
  expect(await node.attach("parent", "new")).toMatchObject({ mac: mac(1), ip: parent.ip });
});

test("a gone VM's address can be asked for, and a running VM's cannot", async () => {
  const node = await attachingNode();
  const { ip } = await node.attach("old", "old");
  await expect(node.attach("new", "new", { ip })).rejects.toThrow("leased for another owner");
  node.delete("old");
  expect(await node.attach("new", "new", { ip })).toMatchObject({ ip });
});

test("a returning VM is never told an address that its own commit has reused", async () => {
  const node = await attachingNode();
  const { ip } = await node.attach("vm", "tap");
  node.delete("tap");
  const submit = node.leasing.submit.bind(node.leasing);
  vi.spyOn(node.leasing, "submit").mockImplementationOnce((verb, decide) => {
    const attached = submit(verb, decide);
    const reuse = { ranges: pool().sets[0] ?? [], ip: ip! };
    void submit("REUSE", (state, moment) => decideReuse(state, reuse, node.guards, moment));
    return attached;
  });
  const again = await node.attach("vm", "tap");
  expect(node.filter.blocked).toEqual([ip]);
  expect(node.ledger.heldByGuest(again.mac)).toMatchObject([{ ip: again.ip }]);
});

test.each(["the bridge refuses the port", "the node closes", "the commit fails"])(
  "nothing stays if %s",
  async (fault) => {
    const node = await attachingNode();
    await node.setVm("named", [mac(1)]);
    const record = node.ledger.vms.get("named");
    const fail = (): never => {
      throw new Error("refused");
    };
    if (fault === "the bridge refuses the port")
      vi.spyOn(node.plugs, "setMaster").mockImplementation((_link, master) => master && fail());
    if (fault === "the commit fails") vi.spyOn(node.effects, "persist").mockImplementation(fail);
    if (fault === "the node closes")
      node.gate.verdict = () =>
        node.leased() === 0 ? ALLOCATE : ({ answer: "refuse", why: "refused" } as Verdict);
    for (const name of ["new", "named"])
      await expect(node.attach(name, "tap")).rejects.toThrow("refused");
    expect([node.leased(), ...node.ledger.vms.all()]).toEqual([0, record]);
    expect(node.plugs.find("tap")?.master).toBeUndefined();
    expect(node.bridge.table.tiedMac(node.indexOf("tap"))).toBeUndefined();
  },
);

test("an undo that fails too is logged, and the caller gets the first error", async () => {
  const node = await attachingNode();
  vi.spyOn(node.plugs, "setMaster").mockImplementation((_link, master) => {
    throw new Error(master ? "first" : "second");
  });
  await expect(node.attach("new", "tap")).rejects.toThrow("first");
  expect(node.undoWarnings).toEqual([expect.stringMatching(/tap was not undone: second/)]);
});

test("a failed `detach` leaves the VM on the bridge", async () => {
  const node = await attachingNode();
  await node.attach("vm", "tap");
  vi.spyOn(node.effects, "persist").mockRejectedValueOnce(new Error("no space"));
  await expect(node.ports.detach("vm")).rejects.toThrow("no space");
  expect([node.leased(), node.plugs.find("tap")?.master]).toEqual([1, 1]);
});

test("a port of an earlier boot is not the link that has its index now", async () => {
  const [before, after] = [await attachingNode(), await attachingNode()];
  const first = await before.attach("vm", "tap");
  const vm = before.ledger.vms.get("vm")!;
  const records: LedgerRecord[] = [
    { kind: "vm", vm: { ...vm, ports: vm.ports!.map((port) => ({ ...port, boot: 7 })) } },
    { kind: "lease", lease: before.ledger.lease(first.ip!)! },
  ];
  for (const record of records)
    expect(decodeRecord(recordKey(record), Buffer.from(encodeRecord(record)))).toEqual({ record });
  after.ledger.fill(records);
  after.guards.load();
  expect((await after.attach("other", "tap")).ip).not.toBe(first.ip);
  expect(await after.attach("vm", "new")).toMatchObject({ mac: first.mac, ip: first.ip });
});
