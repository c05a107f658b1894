// What a node says of itself is in the store soon after it changed, and not written more often than is of use.

import { expect, test } from "vitest";
import { HOUR, MINUTE, SECOND } from "#core/time.ts";
import { heartbeat } from "#broker/cluster/heartbeat.ts";
import { readOwnKeys } from "#broker/cluster/own-keys.ts";
import { readNode } from "#cluster/records.ts";
import { register } from "#cluster/registration.ts";
import { testCluster } from "#test/kit/central-store.ts";
import { openFence } from "#test/kit/open-fence.ts";

test("it writes at once, five seconds after that when something changed, and never while idle", async () => {
  await using cluster = await testCluster();
  const { store, keys } = cluster;
  const identity = { instance: "a", epoch: 0 };
  const who = { node: "one", identity, bootId: "boot", subnet: undefined, about: {} };
  const member = await register(store, keys, { ...who, session: await store.session(30) });
  const said = { used: 1 };
  let now = HOUR;
  let longestLag = 0;
  const mirror = {
    get longestLag() {
      return longestLag;
    },
    lagTold: () => void (longestLag = 0),
  };
  const options = { node: "one", about: () => said, mirror, selfFence: openFence, now: () => now };
  const write = heartbeat(cluster, member, options);
  const beat = async () => {
    const { entry, record, config } = await readOwnKeys(cluster, {
      ...member,
      node: "one",
      further: [],
    });
    return write({ entry: entry!, record: record!, isDrained: false, rules: config, clones: [] });
  };
  const told = async () => {
    const [entry] = await store.get([keys.nodes("one")]);
    const read = readNode(entry?.value ?? "");
    if ("fault" in read) expect.unreachable(read.fault);
    return { used: read.value.used, lag: read.value.lag, revision: entry?.revision };
  };

  expect(await beat()).toBeUndefined();
  const first = await told();
  expect(first.used).toBe(1);
  now += 2 * SECOND;
  expect(await beat()).toBeUndefined();
  said.used = 2;
  longestLag = 9 * SECOND;
  expect(await beat()).toBe(3 * SECOND);
  expect(await told()).toEqual(first);
  now += 3 * SECOND;
  expect(await beat()).toBe(MINUTE);
  const second = await told();
  expect([first.lag, second.used, second.lag]).toEqual([0, 2, 9]);
  now += MINUTE;
  expect(await beat()).toBeUndefined();
  const third = await told();
  expect(third.revision).not.toBe(second.revision);
  expect(third.lag).toBe(0);

  now += 24 * HOUR;
  await beat();
  expect(await told()).toEqual(third);
});
