// An address of a node's subnet lives on another node, as a block of its own: the rest of the subnet stays what it was.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { readBlocks } from "#cluster/registration.ts";
import { readEstate } from "#cluster/takeover/estate.ts";
import { compareAddresses } from "#broker/moves/moved-addresses.ts";
import { put } from "#test/kit/central-client.ts";
import { type TestCluster, testCluster } from "#test/kit/central-store.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { poolFileOf } from "#test/kit/moving-node.ts";

const ADDRESS = ip("10.1.1.2");
const moveAway = ({ store, keys }: TestCluster) =>
  put(store, keys.single(ADDRESS), JSON.stringify({ node: "two", epoch: 1 }));
const blocksOf = async ({ store, keys }: TestCluster, name: string) =>
  (await readBlocks(store, keys))
    .filter(({ node }) => node === name)
    .map(({ prefix }) => formatPrefix(prefix));

test.each(["10.1.1.0/24", "10.1.1.0/25"])(
  "its node keeps %s when it registers again",
  async (subnet) => {
    await using cluster = await testCluster();
    const { session, identity } = await joinAs(cluster, { node: "one", subnet });
    await moveAway(cluster);
    await session.close();
    await joinAs(cluster, { node: "one", subnet, identity });
    expect(await blocksOf(cluster, "one")).toEqual([subnet]);
  },
);

test("in a store that was lost a node finds its place, whoever registers first", async () => {
  await using cluster = await testCluster();
  await moveAway(cluster);
  const subnet = "10.1.1.0/24";
  // Whoever does not serve it yet would give the address away a second time.
  await expect(joinAs(cluster, { node: "three", subnet })).rejects.toMatchObject({
    code: "address-unavailable",
  });
  await joinAs(cluster, { node: "one", subnet, serves: true });
  expect(await blocksOf(cluster, "one")).toEqual([subnet]);
});

test("its node's place is refused before anything is taken: nobody could be given the whole subnet", async () => {
  await using cluster = await testCluster();
  const about = { machine: { platform: "gke" } };
  const { session } = await joinAs(cluster, { node: "one", subnet: "10.1.1.0/24", about });
  await moveAway(cluster);
  await session.close();
  await expect(readEstate(cluster, "one", true)).rejects.toMatchObject({
    code: "unsupported",
    message: expect.stringContaining("10.1.1.2/32"),
  });
});

test("without a cloud, its node's replacement gets the subnet without it", async () => {
  await using cluster = await testCluster();
  const { session } = await joinAs(cluster, { node: "one", subnet: "10.1.1.0/24" });
  await moveAway(cluster);
  await session.close();
  expect(await readEstate(cluster, "one", true)).toMatchObject({ away: [ADDRESS] });
});

test("what lives elsewhere of a neighbouring subnet is no loss of this node's", async () => {
  await using cluster = await testCluster();
  const joined = await joinAs(cluster, { node: "one", subnet: "10.1.1.32/27" });
  await moveAway(cluster);
  const asked = () => expect.unreachable("pool.json and the store do not differ");
  const me = { ...joined, node: "one" };
  const listed = { ...poolFileOf("one", 1), subnet: "10.1.1.32/27", ips: [] };
  expect((await compareAddresses(cluster, me, listed, asked)).lost).toEqual(new Set());
});
