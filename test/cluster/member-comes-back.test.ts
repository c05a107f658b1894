// A node whose store was away, lost its past, or was edited: it is the same member again, or says why not. It keeps all its leases.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test as plain } from "vitest";
import { ip } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { GIVEN_UP } from "#core/cluster/membership.ts";
import { MINUTE } from "#core/time.ts";
import { verdictOn } from "#core/holdings/verdict.ts";
import { systemClock } from "#service/system-clock.ts";
import { openSelfFence } from "#broker/cluster/self-fence.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { register } from "#cluster/registration.ts";
import { put } from "#test/kit/central-client.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { startMember } from "#test/kit/cluster-member.ts";
import { openFence } from "#test/kit/open-fence.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const test = plain.concurrent;
const subnet = parsePrefix("10.1.7.0/24");

/** A node with its store, which somebody else looks at too. */
async function world(selfFence = openFence) {
  await using undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const folder = join(path, "store");
  let boottime = 0;
  const surroundings = { clock: { boottime: () => boottime }, trouble: () => undefined };
  const open = () => openCentralStore(`embedded:${folder}`, surroundings);
  let observer = await open();
  undo.defer(() => observer.store[Symbol.asyncDispose]());
  await put(observer.store, observer.keys.config, JSON.stringify(CONFIG));

  let isAway = false;
  let own: CentralStore | undefined;
  const member = undo.use(
    startMember(
      join(path, "member.json"),
      async () => {
        if (isAway) throw new BrokerError("store-unavailable", "the store is away");
        return (own = await open());
      },
      { node: "one", block: "10.1.7.0/24", selfFence },
    ),
  );
  const kept = undo.move();
  const valueOf = async (key: string) => (await observer.store.get([key]))[0]?.value;
  return {
    ...member,
    observer: () => observer,
    isTold: (address: string) =>
      waitFor(() => valueOf(observer.keys.pool(ip(address))), { what: `${address} in the store` }),
    /** For longer than its session lasts. */
    async cutOff() {
      isAway = true;
      await own?.store[Symbol.asyncDispose]();
      boottime += 10 * MINUTE;
      await put(observer.store, "/later");
      expect(await valueOf(observer.keys.sessions("one"))).toBe(undefined);
    },
    mend: () => (isAway = false),
    /** To what it was before the node came; nobody may have it open. */
    async putBack() {
      await observer.store[Symbol.asyncDispose]();
      await rm(folder, { recursive: true });
      observer = await open();
      await put(observer.store, observer.keys.config, JSON.stringify(CONFIG));
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

test("a store that was away for longer than a session has the node again, and all that it did meanwhile", async () => {
  await using node = await world();
  const before = await node.member(1);
  await node.cutOff();
  node.lease("10.1.7.5");
  await waitFor(() => node.troubles.includes("the store is away"), { what: "its complaint" });
  node.mend();
  const after = await node.member(2);
  expect(after).toEqual({
    ...before,
    fence: { ...before.fence, is: after.fence.is, value: after.fence.value },
  });
  await node.isTold("10.1.7.5");
  expect(node.troubles.at(-1)).toBe("none");
});

test("a node whose place was taken meanwhile writes nothing under its old epoch", async () => {
  await using node = await world();
  await node.member(1);
  await node.cutOff();
  node.lease("10.1.7.5");
  const { store, keys } = node.observer();
  const identity = { instance: "another machine", epoch: 0 };
  const other = { node: "one", identity, bootId: "other", subnet: undefined, about: {} };
  const next = await register(store, keys, { ...other, session: await store.session(30) });
  expect(next.epoch).toBe(2);
  const { revision } = await store.range("/", { limit: 1 });
  node.mend();
  await waitFor(() => node.troubles.some((one) => /another machine/.test(one)), {
    what: "refusal",
  });
  expect(await store.range("/", { limit: 1 })).toMatchObject({ revision });
});

test("one that is being given up gives nothing new away until that is called off", async () => {
  await using folder = await temporaryFolder();
  const memberFile = join(folder.path, "member.json");
  const fence = await openSelfFence({ clock: systemClock, bootId: "boot", memberFile });
  await using node = await world(fence);
  await node.member(1);
  await node.cutOff();
  const { store, keys } = node.observer();
  const key = keys.nodes("one");
  const [entry] = await store.get([key]);
  const record: object = JSON.parse(entry?.value ?? "");
  await put(store, key, JSON.stringify({ ...record, status: GIVEN_UP }));
  expect(verdictOn(fence.facts()).why).toBe(undefined);
  node.mend();
  await waitFor(() => verdictOn(fence.facts()).why, { what: "it to hear of it" });
  expect(verdictOn(fence.facts()).why).toContain("is reclaiming the subnet");
  await put(store, key, JSON.stringify({ ...record, status: "Ready" }));
  await node.member(2);
  expect(verdictOn(fence.facts()).why).toBe(undefined);
});

test("a session's key that somebody deleted is made anew, a record that makes no sense is named until it is gone", async () => {
  await using node = await world();
  const { epoch } = await node.member(1);
  const { store, keys } = node.observer();
  const changes = [{ key: keys.sessions("one") }, { key: keys.nodes("one"), value: "{" }];
  await store.transaction({ id: "by hand", conditions: [], changes });
  node.lease("10.1.7.5");
  const named = /nodes\/one is invalid/;
  await waitFor(() => node.troubles.some((one) => named.test(one)), { what: "its complaint" });
  await store.transaction({ id: "mended", conditions: [], changes: [{ key: keys.nodes("one") }] });
  expect(await node.member(2)).toMatchObject({ epoch, subnet });
  await node.isTold("10.1.7.5");
});

test("a store that was put back to an earlier time is filled again by its nodes", async () => {
  await using node = await world();
  const { epoch } = await node.member(1);
  await node.cutOff();
  await node.putBack();
  node.lease("10.1.7.5");
  node.mend();
  expect(await node.member(2)).toMatchObject({ epoch, subnet });
  await node.isTold("10.1.7.5");
});
