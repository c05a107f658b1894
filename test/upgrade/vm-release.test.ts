// What 382ccd24 stored first: VM records, floating addresses, draining blocks, moved addresses and cool-downs.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openCentralStore } from "#cluster/open-store.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { systemClock } from "#service/system-clock.ts";
import { DIST } from "#test/kit/broker-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { fixtureJson, fixturePath, unpack } from "./fixture.ts";
import { type SiteNode, addNode, openSite } from "./site.ts";
import { loadStore } from "./store-dump.ts";

const data = (name: string) => fixtureJson(`382ccd24/${name}.json`);
const pick = (list: Record<string, unknown>[], ...keys: string[]) =>
  list.map((one) => Object.fromEntries(keys.map((key) => [key, one[key]])));
const holders = (list: Record<string, unknown>[]) =>
  pick(list, "ip", "mac", "vm", "floating", "cluster");
/** After a reboot, a VM keeps its lease whatever the date is. A pod's lease ends with its namespace. */
const vmLeases = (list: Record<string, unknown>[]) =>
  pick(list, "ip", "state", "owner", "vmID").filter(({ owner }) =>
    /^(guest|VMs) /.test(String(owner)),
  );

async function expectRecords(node: SiteNode, stored: Record<string, Record<string, unknown>[]>) {
  expect(await node.json("vm list")).toMatchObject(stored["vms"]!);
  expect(holders(await node.json("reserve --list"))).toEqual(holders(stored["reservations"]!));
  expect(vmLeases(await node.json("leases"))).toEqual(vmLeases(stored["leases"]!));
}

test.each(["folder", "backup"])("a node serves its records, from its %s", async (source) => {
  await using stack = new AsyncDisposableStack();
  const node = await addNode(await openSite(stack), 1, DIST);
  if (source === "folder") await unpack("382ccd24/state.tar.gz", node.paths.state);
  else await node.cocoonNet("restore", fixturePath("382ccd24/ledger.backup"), "--yes");
  const { broker } = await node.startBroker();
  await expectRecords(node, { ...data("vms"), ...data("reservations"), leases: data("leases") });
  expect((await node.stateFile("pool.json")).blocks).toMatchObject([
    { subnet: "10.88.1.0/28", draining: true },
    { subnet: "10.88.3.0/28" },
  ]);
  if (source === "backup") return;

  const floating = "10.88.0.90";
  await expect
    .poll(() => readFile(join(node.paths.state, "leases.json"), "utf8"))
    .toContain("02:cf:0a:58:00:5a");
  const lines = [
    "leases -o wide",
    "leases -o json",
    `why ${floating}`,
    `why ${floating} -o json`,
    "events --since 2000-01-01 -o json",
    `leases --forget ${floating}`,
    `leases --forget ${floating} --force`,
    "leases -o json",
    "events -o json",
    `why ${floating} -o json`,
  ];
  for (const line of lines) {
    const { stdout, stderr } = await node.tryCocoonNet(...line.split(" "));
    expect(stdout + stderr, line).toMatch(/10\.88\.|^$/);
    expect(stdout + stderr, line).not.toContain("02:cf:");
  }
  expect(broker.logs()).not.toContain("02:cf:");
});

test("two members rejoin their cluster, with a moved address and their routes", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await openSite(stack, "etcd");
  const keys: { session?: true }[] = data("cluster/etcd");
  await loadStore(
    site,
    keys.filter(({ session }) => !session).map((key) => ({ ...key, created: 2, modified: 2 })),
  );
  const nodes = [await addNode(site, 1, DIST), await addNode(site, 2, DIST)];
  const [first] = nodes;
  expect(await first!.json("cluster show")).toMatchObject(data("cluster/cluster"));
  expect(await first!.json("leases --cluster")).toMatchObject(data("cluster/cluster-leases"));
  for (const node of nodes) await unpack(`382ccd24/cluster/${node.name}.tar.gz`, node.paths.state);
  await Promise.all(nodes.map((node) => node.startBroker()));
  await expect
    .poll(() => first!.json("nodes"))
    .toMatchObject(
      pick(data("cluster/nodes"), "node", "epoch", "status", "subnets", "address", "size"),
    );
  for (const node of nodes) {
    const stored = data(`cluster/${node.name}`);
    await expectRecords(node, stored);
    await expect
      .poll(async () => JSON.parse(await node.namespace.exec(["ip", "-j", "route"])))
      .toEqual(
        expect.arrayContaining(
          stored.routes.map((route: object) => expect.objectContaining(route)),
        ),
      );
  }
});

test.each([
  ["2027-01-25T13:00:00Z", true],
  ["2027-01-25T14:00:00Z", false],
])("at %s the cooling block is held: %s", async (time, isHeld) => {
  await using folder = await temporaryFolder();
  await unpack("382ccd24/serve.tar.gz", folder.path);
  const troubles: unknown[] = [];
  const trouble = (error: unknown) => void troubles.push(error);
  const central = await openCentralStore(`embedded:${folder.path}/store`, {
    clock: systemClock,
    trouble,
  });
  await using _store = central.store;
  await using books = await openBooks(central, { clock: { now: () => Date.parse(time) }, trouble });
  const allocations = () => books.list("allocations").items.map(({ name }) => name);
  await books.check();
  await expect.poll(() => allocations().includes("env-76ac5")).toBe(isHeld);
  expect(allocations()).toContain("selected-98e41");
  expect(troubles).toEqual([]);
});
