// A node publishes keys only as a member, and restores those whose session has ended.

import { expect, test } from "vitest";
import { createPublisher } from "#broker/cluster/publisher.ts";
import type { Session } from "#cluster/store.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";

test("a key returns after the end of its session, but not for a former member", async () => {
  await using cluster = await smallCluster();
  const { store, keys } = cluster.central;
  await cluster.put(keys.config, CONFIG);
  const node = await cluster.join("one");
  const sessions: Session[] = [];
  const open = store.session.bind(store);
  store.session = async (seconds) => sessions[sessions.push(await open(seconds)) - 1]!;
  const { signal } = new AbortController();
  const joined = { central: cluster.central, member: node, ended: signal };
  const key = keys.nameHold("one");
  const troubles: string[] = [];
  const publisher = createPublisher(
    {
      name: "test",
      lifetime: async () => 60,
      keys: async () => [{ key, value: "held" }],
      trouble: ({ code }) => void troubles.push(code),
    },
    () => joined,
  );
  const stored = async () => (await store.get([key]))[0];

  await publisher.begin(signal);
  const first = await stored();
  await publisher.begin(signal);
  expect(await stored()).toEqual({ ...first, value: "held" });

  await sessions[0]!.close();
  expect(await stored()).toBeUndefined();
  await publisher.begin(signal);
  expect(await stored()).toMatchObject({ value: "held" });

  await Promise.all([sessions[1]!.close(), node.session.close()]);
  await publisher.begin(signal);
  expect([await stored(), troubles]).toEqual([undefined, ["stale-call"]]);
});

test("only changed keys are written, but all of them once the store has lost a write", async () => {
  await using cluster = await smallCluster();
  const { store, keys } = cluster.central;
  await cluster.put(keys.config, CONFIG);
  const { signal } = new AbortController();
  const joined = { central: cluster.central, member: await cluster.join("one"), ended: signal };
  const names = [0, 1, 2].map((part) => keys.setup("one", part));
  let values = "";
  const publisher = createPublisher(
    { name: "test", keys: async () => names.map((key, at) => ({ key, value: values[at]! })) },
    () => joined,
  );
  async function publish(next: string) {
    values = next;
    await publisher.begin(signal);
    return store.get(names);
  }

  const first = await publish("abc");
  expect(await publish("aBc")).toMatchObject([first[0], { value: "B" }, first[2]]);
  await cluster.put(names[1]!, "b");
  expect(await publish("aBC")).toMatchObject(["a", "b", "c"].map((value) => ({ value })));
  expect(await publish("aBC")).toMatchObject(["a", "B", "C"].map((value) => ({ value })));
});
