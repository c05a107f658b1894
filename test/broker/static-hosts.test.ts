// Addresses outside the pool: only a reservation hands them out, to one holder, and an import is all or nothing.

import { expect, test } from "vitest";
import { createReservationHandlers } from "#broker/api/reservation-handlers.ts";
import { sourceProblem } from "#broker/guards/source-problems.ts";
import { addressView, poolView } from "#broker/api/views.ts";
import { assigned } from "#broker/cni/result.ts";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import { ip as toIp } from "#core/address/address.ts";
import { prefixOf, singlePrefix } from "#core/address/prefix.ts";
import { decideHandOver } from "#core/decide/hand-over.ts";
import { recordKey } from "#core/ledger/record.ts";
import { nodePool } from "#core/space/pool.ts";
import { DAY } from "#core/time.ts";
import { container, mac, stamp } from "#test/core/lease-fixtures.ts";
import { address, vmNode } from "./vm-node.ts";

const subnet = prefixOf(address(0), 24);
const pool = nodePool({ subnet, gateway: address(1), ips: [100, 101].map(address) });
const HOST = address(5);

async function staticNode(areSubnetsRouted = true) {
  const node = await vmNode({ pool });
  const taken = [{ prefix: singlePrefix(address(9)), what: "on another node" }];
  const handlers = createReservationHandlers({
    ...node,
    pool,
    hasVmNames: () => false,
    site: async () => ({ subnets: [subnet], areSubnetsRouted, taken, networks: [] }),
  });
  async function answer<One>(call: (send: (one: One) => Promise<void>) => Promise<void>) {
    const answers: One[] = [];
    await call(async (one) => void answers.push(one));
    return answers[0];
  }
  return {
    ...node,
    handlers,
    reserve: (body: object) => answer((send) => handlers.add(body, send)),
    unreserve: () => answer((send) => handlers.remove(HOST, send)),
    importHosts: (body: object) => answer((send) => handlers.importHosts(body, send)),
  };
}

test("a static host gets and renews its address, and uses up nothing of the pool", async () => {
  const node = await staticNode();
  expect(await node.request(2, HOST, "init-reboot")).toBe("refused");
  await node.reserve({ ip: HOST, mac: mac(1), vm: "dns" });
  expect(addressView(node.ledger, pool, HOST, 0)).toMatchObject({ pool: "static" });
  expect(await node.request(2, HOST, "init-reboot")).toBe("refused");
  expect(await node.boot(1)).toBe(HOST);
  expect(await node.request(1, HOST, "renewing")).toBe("bound");
  expect(await node.request(2, HOST, "renewing")).toBe("refused");
  expect(poolView(node.ledger, pool)).toMatchObject({ size: 2, free: 2, leased: 0 });
  expect(node.handlers.list()).toMatchObject([{ ip: HOST, state: "leased" }]);
  expect([await node.boot(2), await node.boot(3), await node.boot(4)]).toEqual([
    address(100),
    address(101),
    "exhausted",
  ]);
});

test("its lease outlasts the reservation, and then nobody gets the address", async () => {
  const node = await staticNode();
  await node.reserve({ ip: HOST, mac: mac(1) });
  await node.boot(1);
  await node.unreserve();
  await expect(node.reserve({ ip: HOST, mac: mac(2) })).rejects.toThrow("it is leased to");
  expect(await node.request(1, HOST, "renewing")).toBe("bound");
  await node.release(1, HOST);
  expect(await node.request(1, HOST, "init-reboot")).toBe("refused");
  expect(await node.boot(1)).toBe(address(100));
});

test("a running VM moves to its static address, and frees its pool address", async () => {
  const node = await staticNode();
  const first = await node.boot(1);
  await node.reserve({ ip: HOST, mac: mac(1) });
  expect(await node.boot(1)).toBe(HOST);
  expect(node.ledger.lease(address(100))).toMatchObject({ ip: first, state: "cooling" });
});

test("CNI gives it with the subnet's prefix and gateway, also to a repeated call", async () => {
  const node = await staticNode();
  await node.reserve({ ip: HOST, mac: mac(1) });
  const attachment = { netns: "/run/netns/pod", stamp: stamp(1) };
  const request = { owner: container("a"), attachment, pool, requested: [], strict: false };
  const sequences = new Set<number>();
  for (const _ of [1, 2]) {
    await node.containers.attach({ ...request, mac: mac(1) });
    const lease = node.ledger.lease(HOST) ?? expect.unreachable();
    expect(assigned(lease, pool)).toEqual({ ip: HOST, prefixLength: 24, gateway: address(1) });
    sequences.add(lease.sequence);
  }
  expect(sequences.size).toBe(1);
});

test("an address that the node cannot route, or that is another's, is refused", async () => {
  const node = await staticNode();
  const reserve = (ip: string) => node.reserve({ ip, mac: mac(1) });
  await expect(reserve(address(9))).rejects.toThrow("on another node");
  await expect(reserve(address(255))).rejects.toThrow("broadcast address");
  await expect(reserve("10.9.1.5")).rejects.toThrow("outside this node's subnets");
  await expect(node.reserve({ ip: HOST, vm: "db", cluster: true })).rejects.toThrow(
    "cannot follow",
  );
  const inCloud = await staticNode(false);
  await expect(inCloud.reserve({ ip: HOST, mac: mac(1) })).rejects.toThrow("by the cloud");
});

test("an address that was handed to another node is never served again", async () => {
  const node = await staticNode();
  await node.reserve({ ip: HOST, mac: mac(1) });
  await node.boot(1);
  await node.leasing.submit("REUSE", (ledger, moment) => decideHandOver(ledger, HOST, moment));
  await node.pass(DAY);
  await node.pass(DAY);
  expect(node.ledger.lease(HOST)).toBeUndefined();
  expect(await node.boot(1)).toBe(address(100));
});

test("the ledger and a replacement keep a static host", async () => {
  const node = await staticNode();
  await node.reserve({ ip: HOST, mac: mac(1) });
  const reservation = node.ledger.reservations.at(HOST) ?? expect.unreachable();
  const record = { kind: "reservation", reservation } as const;
  expect(reservation.outsidePool).toBe(true);
  expect(decodeRecord(recordKey(record), Buffer.from(encodeRecord(record)))).toEqual({ record });
  const setup = { records: [reservation] } as never;
  expect(inheritedRecords({ known: [], setup }, 0, 0)).toContainEqual(record);
});

test("its address is not counted as free when the pool grows over it", async () => {
  const node = await staticNode();
  await node.reserve({ ip: HOST, mac: mac(1) });
  await node.boot(1);
  const grown = nodePool({ subnet, gateway: address(1), ips: [5, 100, 101].map(address) });
  expect(poolView(node.ledger, grown)).toMatchObject({ size: 3, free: 2, reserved: 1 });
});

test("a VM without a lease that sends from outside the pool is told to reserve", async () => {
  const { ledger } = await staticNode();
  const bridge = { leases: { of: () => [] }, options: { ledger, pool } } as never;
  const site = { subnets: [subnet], areSubnetsRouted: true, taken: [], networks: [] };
  const report = sourceProblem(bridge, site, {
    port: "tap0",
    mac: mac(1),
    ip: HOST,
    lessee: undefined,
  });
  expect(JSON.stringify(report)).toContain(`cocoon-net reserve ${HOST} --mac ${mac(1)}`);
  // The node could not route a foreign source to a VM that has no address.
  const sender = { port: "tap0", mac: mac(1), ip: toIp("192.168.122.50"), lessee: undefined };
  expect(sourceProblem(bridge, site, sender)).toMatchObject({
    commands: [],
    next: expect.stringContaining("DHCP"),
  });
});

const hosts = [
  { mac: mac(1), ip: HOST, name: "dns" },
  { mac: mac(2), ip: address(6), name: "dns" },
  { mac: mac(3), ip: address(100) },
  { mac: mac(4), name: "web" },
  { ip: address(7), name: "later" },
];
const results = (...all: string[]) => all.map((result) => ({ result }));

test("an import adds every host, and changes nothing the second time", async () => {
  const node = await staticNode();
  const added = results(...hosts.map(() => "added"));
  expect(await node.importHosts({ hosts, dryRun: true })).toEqual({
    imported: false,
    hosts: added,
  });
  expect(node.ledger.size).toBe(0);
  expect(await node.importHosts({ hosts })).toEqual({ imported: true, hosts: added });
  expect(await node.importHosts({ hosts })).toEqual({
    imported: true,
    hosts: results(...hosts.map(() => "unchanged")),
  });
  expect(node.handlers.vms.list()).toMatchObject([
    { name: "dns", macs: [mac(1), mac(2)], addresses: [HOST, address(6)] },
    { name: "later", addresses: [address(7)] },
    { name: "web", macs: [mac(4)] },
  ]);
  expect(await node.importHosts({ hosts: [{ mac: mac(4), name: "other" }] })).toMatchObject({
    hosts: [{ result: "unchanged", detail: "the VM keeps its name web" }],
  });
});

test("one refused host stops the import, and each is named", async () => {
  const node = await staticNode();
  const leased = await node.boot(9);
  const bad = [
    { mac: mac(1), ip: HOST, name: "dns" },
    { mac: mac(2), ip: HOST },
    { mac: mac(1), ip: address(6) },
    { mac: mac(3), ip: leased },
    { mac: "ff:ff:ff:ff:ff:ff", ip: address(8) },
    { mac: mac(5) },
  ];
  expect(await node.importHosts({ hosts: bad })).toMatchObject({
    imported: false,
    hosts: results("added", "refused", "refused", "refused", "refused", "refused"),
  });
  expect([node.handlers.list(), node.handlers.vms.list()]).toEqual([[], []]);
  await node.importHosts({ hosts: bad, skipRefused: true });
  expect(node.handlers.list()).toMatchObject([{ ip: HOST, mac: mac(1) }]);
  await expect(node.importHosts({ hosts: [{ hostname: "a" }] })).rejects.toThrow("`hosts`");
});
