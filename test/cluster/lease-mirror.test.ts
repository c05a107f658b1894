// The store follows a node's leases: it ends with what the ledger has, with few writes, and with none of another member.

import { expect, test } from "vitest";
import { type Ip, ip, parseMac } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type Change, deleteLease, putLease } from "#core/ledger/record.ts";
import { HOUR, MINUTE } from "#core/time.ts";
import { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import { findAddresses } from "#cluster/moves/find-holders.ts";
import { readAll } from "#cluster/read-all.ts";
import { readAddress } from "#cluster/records.ts";
import { type Member, register } from "#cluster/registration.ts";
import { type TestCluster, testCluster } from "#test/kit/central-store.ts";
import { guestAt, leaseAt, restingAt } from "#test/stores/lease-at.ts";
import { nodePool } from "#core/space/pool.ts";
import { wholeOf } from "#test/kit/whole-pool.ts";

const MAC = parseMac("02:00:0a:01:07:05") ?? expect.unreachable("a MAC");
const subnet = parsePrefix("10.1.7.0/24");

async function follow(cluster: TestCluster, ips?: readonly string[]) {
  const { store, keys } = cluster;
  const session = await store.session(30);
  const identity = { instance: "a", epoch: 0 };
  const who = { node: "one", identity, bootId: "boot", subnet, session, about: {} };
  const member = await register(store, keys, who);
  const ledger = new Ledger();
  let now = HOUR;
  let ahead = 0;
  const differences: object[] = [];
  const prefix = subnet ?? expect.unreachable("a prefix");
  const mirror = new LeaseMirror({
    ledger,
    node: "one",
    pool: ips
      ? nodePool({ subnet: prefix, gateway: ip("10.1.7.1"), ips: ips.map(ip) })
      : wholeOf(prefix),
    now: () => now,
    ahead: () => ahead,
    differed: (address, difference) => differences.push({ ip: address, ...difference }),
  });
  const there = async () => {
    const { entries } = await readAll(store, keys.pool(), 10_000);
    return new Map(entries.map(({ key, ...entry }) => [key.slice(keys.pool().length), entry]));
  };
  return {
    member,
    ledger,
    mirror,
    differences,
    there,
    commit(...changes: Change[]) {
      ledger.apply(changes);
      mirror.note(changes);
    },
    pass: (time: number) => (now += time),
    setClock: (time: number) => (ahead = time),
    flush: (as: Member = member) => mirror.flush(cluster, as),
  };
}
const container = (address: string) => putLease(leaseAt(ip(address), { pool: "node" }));

test("what the ledger has is there, what it lost is gone, and other members' addresses stay", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const strange = { key: cluster.keys.pool(ip("10.1.70.1")), value: "{}" };
  await cluster.store.transaction({ id: "strange", conditions: [], changes: [strange] });
  node.commit(container("10.1.7.5"), container("10.1.7.6"), container("10.99.0.1"));
  // What lies outside its block is not the cluster's, and never waits for the store.
  expect(node.mirror.unsynced).toBe(2);
  await node.flush();
  node.commit(deleteLease(ip("10.1.7.5")));
  await node.flush();
  expect([...(await node.there()).keys()]).toEqual(["10.1.7.6", "10.1.70.1"]);
  expect([node.mirror.unsynced, node.mirror.lag]).toEqual([0, 0]);
});

test("the leases of an earlier run count as unsynced until the store has them", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  node.ledger.apply([container("10.1.7.5"), container("10.1.7.6"), container("10.99.0.1")]);
  expect(node.mirror.unsynced).toBe(2);
  node.commit(container("10.1.7.6"), container("10.1.7.7"));
  expect(node.mirror.unsynced).toBe(3);
  await node.flush();
  node.mirror.restart();
  expect([(await node.there()).size, node.mirror.unsynced]).toEqual([3, 0]);
});

test("a static host outside the pool is there while it has its lease", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster, ["10.1.7.100"]);
  const host = ip("10.1.7.5");
  node.commit(putLease({ ...guestAt(host, MAC, 2 * HOUR), pool: "static" }));
  await node.flush();
  expect([...(await node.there()).keys()]).toEqual([host]);
  node.commit(putLease({ ...restingAt(host, { until: 2 * HOUR }), pool: "static" }));
  await node.flush();
  expect((await node.there()).size).toBe(0);
});

test("an address is found by its guest's MAC, and by the name of the pod that it is kept for", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const [guest, pod] = [ip("10.1.7.5"), ip("10.1.7.6")];
  node.commit(
    putLease(guestAt(guest, MAC, 2 * HOUR)),
    putLease(restingAt(pod, { sticky: "shop/db-0 (pods eth0)", until: 2 * HOUR })),
  );
  await node.flush();
  expect(await findAddresses(cluster, MAC)).toEqual([{ ip: guest, node: "one" }]);
  expect(await findAddresses(cluster, "shop/db-0")).toEqual([{ ip: pod, node: "one" }]);
  expect(await findAddresses(cluster, "shop/db-1")).toEqual([]);
});

test("what was written late is told although the store has it by now", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  await node.flush();
  node.commit(container("10.1.7.5"));
  node.pass(MINUTE);
  const written = node.flush();
  expect(node.mirror.unsynced).toBe(1);
  await written;
  expect([node.mirror.lag, node.mirror.longestLag]).toEqual([0, MINUTE]);
  node.mirror.lagTold();
  expect(node.mirror.longestLag).toBe(0);
});

test("a guest's machine stands in the store under the name that somebody gave it (NODE-41)", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const address = ip("10.1.7.5");
  const lease = { ...guestAt(address, MAC), pool: "node", until: 2 * HOUR };
  const vmID = async () => {
    await node.flush();
    const read = readAddress((await node.there()).get(address)?.value ?? "");
    return "value" in read && read.value.vmID;
  };
  node.commit(putLease(lease));
  expect(await vmID()).toBe("");
  node.commit(putLease({ ...lease, guest: { vmID: "vm-7" } }));
  expect(await vmID()).toBe("vm-7");
});

test("a start anew writes only what differs", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const many = Array.from({ length: 230 }, (_, index) => container(`10.1.7.${index + 2}`));
  node.commit(...many);
  await node.flush();
  const before = await node.there();
  expect(before.size).toBe(230);
  // Somebody deleted one and wrote nonsense into another.
  const changes = [
    { key: cluster.keys.pool(ip("10.1.7.9")) },
    { key: cluster.keys.pool(ip("10.1.7.10")), value: "?" },
  ];
  await cluster.store.transaction({ id: "hands", conditions: [], changes });
  node.mirror.restart();
  await node.flush();
  const after = await node.there();
  const differing = [...after].filter(
    ([key, { revision }]) => before.get(key)?.revision !== revision,
  );
  expect(differing.map(([key]) => key)).toEqual(["10.1.7.10", "10.1.7.9"]);
  expect(after.get("10.1.7.10")?.value).toBe(before.get("10.1.7.10")?.value);
});

test("each address that the store has otherwise is told of once; what it was not told of yet is not (NODE-43)", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const { keys, store } = cluster;
  const held = (last: number) => container(`10.1.7.${last}`);
  node.commit(held(5), held(6), held(7), held(8));
  await node.flush();
  const other = { node: "two", epoch: 3, holder: "guest 52:54:00:00:00:01" };
  const changes = [
    { key: keys.pool(ip("10.1.7.5")) },
    { key: keys.pool(ip("10.1.7.6")), value: "?" },
    { key: keys.pool(ip("10.1.7.7")), value: JSON.stringify(other) },
    { key: keys.pool(ip("10.1.7.9")), value: JSON.stringify({ ...other, holder: "" }) },
  ];
  await store.transaction({ id: "hands", conditions: [], changes });
  node.commit(held(10), deleteLease(ip("10.1.7.8")));
  node.setClock(MINUTE);
  node.mirror.restart();
  await node.flush();
  const leased = (address: string) =>
    `leased by container container-${address} eth0 (pods) on one (epoch 1)`;
  const told = [
    { ip: "10.1.7.5", stored: "free", ledger: leased("10.1.7.5") },
    { ip: "10.1.7.6", stored: "an invalid entry", ledger: leased("10.1.7.6") },
    {
      ip: "10.1.7.7",
      stored: `leased by ${other.holder} on two (epoch 3)`,
      ledger: leased("10.1.7.7"),
    },
    { ip: "10.1.7.9", stored: "leased on two (epoch 3)", ledger: "free" },
  ];
  const byIp = (one: object, two: object) => JSON.stringify(one).localeCompare(JSON.stringify(two));
  expect(node.differences.toSorted(byIp)).toEqual(told);
  node.mirror.restart();
  await node.flush();
  expect(node.differences).toHaveLength(told.length);
});

test("a renewal that moves the end by little is not written, one that moves it by more is", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const address: Ip = ip("10.1.7.5");
  const renewed = async (until: number) => {
    node.commit(putLease({ ...guestAt(address, MAC), pool: "node", until }));
    await node.flush();
    return (await node.there()).get(address);
  };
  const first = await renewed(2 * HOUR);
  expect(await renewed(2 * HOUR + 10 * MINUTE)).toEqual(first);
  node.pass(30 * MINUTE);
  expect(await renewed(2 * HOUR + 30 * MINUTE)).not.toEqual(first);
});

test("after a clock was set, the next renewal tells the end by the new one", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const address = ip("10.1.7.5");
  const renewed = async () => {
    node.commit(putLease({ ...guestAt(address, MAC), pool: "node", until: 2 * HOUR }));
    await node.flush();
    const { expiry } = JSON.parse((await node.there()).get(address)?.value ?? "{}");
    return Date.parse(expiry);
  };
  expect(await renewed()).toBe(2 * HOUR);
  node.setClock(24 * HOUR);
  expect(await renewed()).toBe(26 * HOUR);
});

test("a member that was replaced writes nothing, and keeps what is due for the next one", async () => {
  await using cluster = await testCluster();
  const node = await follow(cluster);
  const { key } = node.member.fence;
  await cluster.store.transaction({ id: "new", conditions: [], changes: [{ key, value: "{}" }] });
  node.commit(container("10.1.7.5"));
  await expect(node.flush()).rejects.toMatchObject({ code: "stale-call" });
  expect([(await node.there()).size, node.mirror.unsynced]).toEqual([0, 1]);
});
