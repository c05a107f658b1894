// What 2e6e37c4 stored first: IPv6 grants, static hosts outside the pool, moves with VM records, and waiting addresses.

import { expect, test } from "vitest";
import { DIST, startBroker } from "#test/kit/broker-process.ts";
import { fixtureJson, fixturePath, unpack } from "./fixture.ts";
import { type Site, type SiteNode, addNode, openSite } from "./site.ts";
import { loadStore } from "./store-dump.ts";

type Row = Record<string, unknown>;

const data = (name: string) => fixtureJson(`2e6e37c4/${name}.json`);
const pick = (list: Row[], ...keys: string[]) =>
  list.map((one) => Object.fromEntries(keys.map((key) => [key, one[key]])));
/** A pod's lease ends with its namespace. */
const vmLeases = (list: Row[]) =>
  pick(list, "ip", "ipv6", "state", "owner", "vmID")
    .filter(({ owner }) => /^(guest|VMs) /.test(String(owner)))
    .toSorted((one, other) => String(one["ip"]).localeCompare(String(other["ip"])));
const holders = (list: Row[]) => pick(list, "ip", "mac", "vm", "floating");

const start = async ({ stack }: Site, node: SiteNode, config: string) =>
  stack.use(await startBroker({ ...node, flags: ["--config", fixturePath(`2e6e37c4/${config}`)] }));

async function routesOf(node: SiteNode): Promise<unknown[]> {
  const list = async (family: string) =>
    JSON.parse(await node.namespace.exec(["ip", "-j", family, "route"]));
  return [...(await list("-4")), ...(await list("-6"))].map(({ dst }) => dst);
}

test.each(["folder", "backup"])("a node serves both families, from its %s", async (source) => {
  await using stack = new AsyncDisposableStack();
  const site = await openSite(stack);
  const node = await addNode(site, 1, DIST);
  if (source === "folder") await unpack("2e6e37c4/state.tar.gz", node.paths.state);
  else await node.cocoonNet("restore", fixturePath("2e6e37c4/ledger.backup"), "--yes");
  await start(site, node, "config.yaml");
  const [stored, leases] = [data("records"), vmLeases(data("leases"))];
  expect(await node.json("vm list")).toMatchObject(stored.vms);
  expect(holders(await node.json("reserve --list"))).toEqual(holders(stored.reservations));
  expect(vmLeases(await node.json("leases"))).toEqual(leases);
  await expect
    .poll(() => routesOf(node))
    .toEqual(expect.arrayContaining(leases.flatMap(({ ip, ipv6 }) => [ip, ipv6])));
});

test("two members rejoin, finish a move with its VM record, and keep a dead node's addresses", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await openSite(stack, "etcd");
  const keys: { session?: true }[] = data("cluster/etcd");
  // The nodes remember the revision 62. A lower one would mean a restored store.
  const kept = keys.filter(({ session }) => !session);
  await loadStore(
    site,
    kept.map((key, place) => ({ ...key, created: 64 + place, modified: 64 + place })),
  );
  const [one, two] = [await addNode(site, 1, DIST), await addNode(site, 2, DIST)];
  expect(await one.json("cluster show")).toMatchObject(data("cluster/cluster"));
  for (const node of [one, two])
    await unpack(`2e6e37c4/cluster/${node.name}.tar.gz`, node.paths.state);
  await Promise.all([one, two].map((node) => start(site, node, "cluster/config.yaml")));
  await expect
    .poll(() => one.json("nodes"))
    .toMatchObject(pick(data("cluster/nodes"), "node", "epoch", "status", "subnets", "address"));

  const served = async (node: SiteNode) => vmLeases(await node.json("leases"));
  expect(await served(one)).toEqual(vmLeases(data("cluster/node-1").leases));
  await expect
    .poll(() => served(two))
    .toEqual(
      expect.arrayContaining([
        ...vmLeases(data("cluster/node-2").leases),
        expect.objectContaining({ ip: "10.66.13.3", vmID: "late", state: "leased" }),
      ]),
    );
  expect(await two.json("vm list")).toEqual(
    expect.arrayContaining(
      data("cluster/node-2").vms.map((vm: Row) => expect.objectContaining(vm)),
    ),
  );
  await expect.poll(() => routesOf(one)).toContain("10.66.13.2");
  expect(await one.cocoonNet("why", "--cluster", "10.66.12.2")).toContain("VM lost");
});
