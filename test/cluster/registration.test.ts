// Nodes that register in a real store: one after the other, all at once, as each other.

import { expect, test } from "vitest";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type Member, readBlocks, register } from "#cluster/registration.ts";
import { CONFIG, testCluster } from "#test/kit/central-store.ts";

interface Wish {
  readonly subnet?: string;
  readonly instance?: string;
  readonly epoch?: number;
  readonly bootId?: string;
}

async function join({ store, keys }: CentralStore, node: string, wish: Wish = {}) {
  const session = await store.session(30);
  const { subnet, instance = `machine of ${node}`, epoch = 0, bootId = "boot" } = wish;
  const registration = { node, identity: { instance, epoch }, bootId, session, about: {} };
  const prefix = subnet === undefined ? undefined : parsePrefix(subnet);
  const member = await register(store, keys, { ...registration, subnet: prefix });
  return { ...member, session };
}
const blockOf = ({ subnet }: Member): string => formatPrefix(subnet);

test("a node gets a block, which stands under its name, and the same one when it comes again", async () => {
  await using cluster = await testCluster();
  const { store, keys } = cluster;
  const first = await join(cluster, "one");
  expect(await store.get([keys.subnets("one"), keys.nodes("one"), first.fence.key])).toMatchObject([
    { value: blockOf(first) },
    { value: expect.stringContaining('"epoch":1') },
    { revision: first.fence.is },
  ]);
  const again = await join(cluster, "one", { epoch: 1 });
  expect([blockOf(again), again.epoch]).toEqual([blockOf(first), 1]);
  // Whoever holds the earlier fence is this member no more.
  const late = { id: "late", conditions: [first.fence], changes: [{ key: "/late", value: "" }] };
  expect(await store.transaction(late)).toMatchObject({ made: false });
});

test.each([
  ["256 blocks: each gets one", ["10.1.0.0/16"], 200],
  [
    "100 blocks: a hundred get one, the others are told that none is left",
    ["10.1.0.0/18", "10.2.0.0/19", "10.3.0.0/22"],
    100,
  ],
])("200 nodes at once for %s", async (_, parentCIDRs, most) => {
  await using cluster = await testCluster({ ...CONFIG, parentCIDRs });
  const clients = [
    cluster,
    await cluster.another(),
    await cluster.another(),
    await cluster.another(),
  ];
  const joining = Array.from({ length: 200 }, (_, index) =>
    join(clients[index % clients.length] ?? cluster, `node-${index}`),
  );
  const results = await Promise.allSettled(joining);
  const members = results.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const refusals = results.flatMap((one) => (one.status === "rejected" ? [one.reason] : []));
  expect(members).toHaveLength(most);
  expect(new Set(members.map(blockOf)).size).toBe(most);
  expect(refusals.filter(({ code }) => code !== "pool-exhausted")).toEqual([]);
  expect(await readBlocks(cluster.store, cluster.keys)).toHaveLength(most);
});

test("a subnet of any size is checked against every other, also when both come at once", async () => {
  await using cluster = await testCluster();
  const other = await cluster.another();
  for (let round = 0; round < 10; round++) {
    const small = join(cluster, `small-${round}`, { subnet: `10.2.${round * 4 + 1}.0/24` });
    const large = join(other, `large-${round}`, { subnet: `10.2.${round * 4}.0/22` });
    const results = await Promise.allSettled([small, large]);
    const refused = results.flatMap((one) => (one.status === "rejected" ? [one.reason.code] : []));
    expect(refused).toEqual(["address-unavailable"]);
  }
  expect(await readBlocks(cluster.store, cluster.keys)).toHaveLength(10);
});

test("another machine under the name waits until the first is silent, and gets a block of its own", async () => {
  await using cluster = await testCluster();
  const first = await join(cluster, "one");
  const fresh = { instance: "another machine", bootId: "another boot" };
  await expect(join(cluster, "one", fresh)).rejects.toMatchObject({ code: "not-confirmed" });
  await first.session.close();
  const second = await join(cluster, "one", fresh);
  expect(second.epoch).toBe(2);
  expect(blockOf(second)).not.toBe(blockOf(first));
  await second.session.close();
  const back = join(cluster, "one", { epoch: 1, subnet: blockOf(first) });
  await expect(back).rejects.toThrow("was forgotten or replaced by another machine (epoch 2)");
});

test("what somebody wrote by hand and makes no sense is named, and nothing is written over it", async () => {
  await using cluster = await testCluster();
  const { store, keys } = cluster;
  const put = (key: string, value: string) =>
    store.transaction({ id: `${key}${value}`, conditions: [], changes: [{ key, value }] });
  await put(keys.nodes("one"), "{");
  await expect(join(cluster, "one")).rejects.toThrow("/cocoon-net/nodes/one is invalid");
  // A block that nobody can read is somebody's.
  await put(`${keys.blocks()}0a010000-16`, "?");
  await expect(join(cluster, "two")).rejects.toMatchObject({ code: "pool-exhausted" });
  await put(keys.config, "{}");
  await expect(join(cluster, "two")).rejects.toThrow("/cocoon-net/config is invalid");
});

test("without a cluster nobody registers", async () => {
  await using cluster = await testCluster("none");
  await expect(join(cluster, "one")).rejects.toMatchObject({ code: "no-pool" });
});
