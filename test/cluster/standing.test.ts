// What a node says of its part in the cluster: a member, or why not.

import { join } from "node:path";
import { expect, test } from "vitest";
import { parsePrefix } from "#core/address/prefix.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import { type Membership, createMembership } from "#broker/cluster/membership.ts";
import { StoreLink } from "#broker/cluster/store-link.ts";
import { shownAddress } from "#cluster/open-store.ts";
import { CONFIG, testCluster } from "#test/kit/central-store.ts";
import { openFence } from "#test/kit/open-fence.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { wholeOf } from "#test/kit/whole-pool.ts";

test.each([
  ["is a member of the cluster that is there", CONFIG, { epoch: 1 }],
  ["says that there is none", "none", { reason: expect.stringContaining("there is no cluster") }],
] as const)("a node %s (NODE-40)", async (_, config, standing) => {
  await using cluster = await testCluster(config);
  await using folder = await temporaryFolder();
  const ledger = new Ledger();
  const subnet = parsePrefix("10.1.7.0/24") ?? expect.unreachable("a prefix");
  const settled = Promise.withResolvers<void>();
  const membership: Membership = createMembership({
    storeLink: new StoreLink(() => membership.joined()),
    open: () => cluster.another(),
    node: "one",
    subnet,
    bootId: "boot",
    memberFile: join(folder.path, "member.json"),
    mirror: new LeaseMirror({
      ledger,
      node: "one",
      pool: wholeOf(subnet),
      now: () => 0,
      ahead: () => 0,
      differed: () => undefined,
    }),
    about: () => ({}),
    selfFence: openFence,
    moves: { look: async () => undefined },
    replaced: async () => false,
    random: () => 0,
    joined: () => settled.resolve(),
    trouble: () => settled.resolve(),
  });
  expect(membership.standing()).toHaveProperty("reason");
  const end = new AbortController();
  const running = membership.run(end.signal);
  await settled.promise;
  expect(membership.standing()).toEqual(standing);
  end.abort();
  await running;
  expect(membership.standing()).toHaveProperty("reason");
});

test.each([
  ["etcd://10.0.0.2:2379/a?user=u&password-file=/f", "etcd://10.0.0.2:2379/a"],
  ["redis://me:secret@10.0.0.2", "redis:…"],
])("%s is shown without what may be a secret", (address, shown) => {
  expect(shownAddress(address)).toBe(shown);
});
