// What commands and nodes read of a large store: a page and a filter cost the same however many leases there are.

import { randomUUID } from "node:crypto";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import { findAddress } from "#cluster/find-address.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { addressTexts, readAddressPage, readAddressesOf } from "#cluster/read-addresses.ts";
import { MAX_OPERATIONS, MAX_PAGE } from "#cluster/store.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { wholeOf } from "#test/kit/whole-pool.ts";

const NODES = 200;
const LEASES = 50;

test("neither a page, nor one node's addresses, nor one address, nor a node that starts needs a full read", async () => {
  await using cluster = await smallCluster();
  const { store, keys } = cluster.central;
  const nodes = Array.from({ length: NODES }, (_, index) => index);
  const changes = nodes.flatMap((index) => {
    const value = JSON.stringify({ node: `n${index}`, epoch: 1 });
    const block = parsePrefix(`10.1.${index}.0/24`) ?? expect.unreachable("a prefix");
    const hosts = Array.from({ length: LEASES }, (_, host) => ip(`10.1.${index}.${host}`));
    return [
      { key: keys.block(block), value },
      ...hosts.map((host) => ({ key: keys.pool(host), value })),
    ];
  });
  for (let first = 0; first < changes.length; first += MAX_OPERATIONS)
    await store.transaction({
      id: randomUUID(),
      conditions: [],
      changes: changes.slice(first, first + MAX_OPERATIONS),
    });

  const [page, ofPage] = await counted(cluster.central, readAddressPage);
  expect([page.addresses.length, ofPage]).toEqual([
    MAX_PAGE,
    { calls: 2, entries: MAX_PAGE + NODES },
  ]);
  const [own, ofNode] = await counted(cluster.central, (central) => readAddressesOf(central, "n7"));
  expect([own.addresses.length, ofNode]).toEqual([LEASES, { calls: 2, entries: LEASES + NODES }]);
  const [found, ofOne] = await counted(cluster.central, (central) =>
    findAddress(central, ip("10.1.7.7")),
  );
  expect([found.lease?.node, ofOne]).toEqual(["n7", { calls: 2, entries: 2 }]);

  const subnet = parsePrefix("10.1.16.0/20") ?? expect.unreachable("a prefix");
  const ledger = new Ledger();
  const mirror = new LeaseMirror({
    ledger,
    node: "wide",
    pool: wholeOf(subnet),
    now: () => 0,
    ahead: () => 0,
    differed: () => undefined,
  });
  const member = {
    cluster: "",
    epoch: 1,
    subnet,
    singles: [],
    fence: { key: "fence", is: "absent" },
  } as const;
  const [, ofMirror] = await counted(cluster.central, (central) => mirror.flush(central, member));
  // The records of its network and gateway addresses lie outside the pool, and are read again to be removed.
  expect(ofMirror).toEqual({ calls: 17, entries: 16 * LEASES + 2 });
});

/** What `work` asks of the store, and how many entries it gets. */
async function counted<Result>(
  central: CentralStore,
  work: (central: CentralStore) => Promise<Result>,
) {
  const cost = { calls: 0, entries: 0 };
  const { store } = central;
  const counting: CentralStore["store"] = {
    ...store,
    async get(asked) {
      const found = await store.get(asked);
      cost.calls += 1;
      cost.entries += found.filter((entry) => entry !== undefined).length;
      return found;
    },
    async range(prefix, options) {
      const page = await store.range(prefix, options);
      cost.calls += 1;
      cost.entries += page.entries.length;
      return page;
    },
  };
  return [await work({ ...central, store: counting }), cost] as const;
}

test.each([
  ["10.1.7.0/24", 1, "10.1.7.", "10.1.7."],
  ["10.1.7.128/25", 1, "10.1.7.", "10.1.7."],
  ["10.1.16.0/20", 16, "10.1.16.", "10.1.31."],
  ["10.1.0.0/16", 1, "10.1.", "10.1."],
  ["10.64.0.0/10", 64, "10.64.", "10.127."],
  ["10.0.0.0/8", 1, "10.", "10."],
])("the addresses of %s begin with %i texts", (text, count, first, last) => {
  const block: Prefix = parsePrefix(text) ?? expect.unreachable(text);
  const texts = addressTexts(block);
  expect([texts.length, texts[0], texts.at(-1)]).toEqual([count, first, last]);
});
