// The central store in a real etcd that is killed, stands still, is full, refuses or was put back.

import { cp, rm } from "node:fs/promises";
import { expect, test as plain } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import type { Revision } from "#cluster/store.ts";
import { parseEtcdAddress } from "#cluster/stores/etcd/address.ts";
import { openEtcdStore } from "#cluster/stores/etcd/store.ts";
import { inspectEtcdStore } from "#cluster/stores/etcd/inspect.ts";
import { follow, put, putting, surely } from "#test/kit/central-client.ts";
import { type Direction, startGate } from "#test/kit/gate.ts";
import { type EtcdMember, administer } from "#test/kit/etcd-server.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { etcdUnderFaults } from "./etcd-contract.ts";
import { type EtcdWorld, etcdWorld } from "./etcd-world.ts";

const test = plain.concurrent;

etcdUnderFaults();

test("three members lose nothing and nobody's session when their leader dies or stands still", async ({
  expect,
}) => {
  await using here = await etcdWorld({ count: 3 });
  const [writer, watcher] = [await here.open(), await here.open()];
  const session = await watcher.session(20);
  const watch = follow(watcher, await put(writer, "/first"));
  const made: Revision[] = [];
  let isOver = false;
  const writing = (async () => {
    while (!isOver) made.push(await put(writer, `/${made.length}`));
  })();
  await expect.poll(() => inspect(here)).toMatchObject({ members: "ok" });
  for (const [harm, cure] of [
    [(one: EtcdMember) => one.kill(), (one: EtcdMember) => one.start()],
    [(one: EtcdMember) => one.signal("SIGSTOP"), (one: EtcdMember) => one.signal("SIGCONT")],
  ] as const) {
    const leader = await leaderOf(here.members);
    await harm(leader);
    const [enough, kept] = [made.length + 50, session.deadline()];
    await waitFor(() => made.length > enough, { what: "changes without that leader" });
    await expect.poll(() => inspect(here)).toMatchObject({ members: "warning", alarms: "ok" });
    await waitFor(() => session.deadline() > kept, { what: "a session kept without it" });
    cure(leader);
  }
  isOver = true;
  await writing;
  await waitFor(() => watch.changes().length >= made.length, { what: "all changes" });
  await watch.end();
  expect(watch.changes().map(({ revision }) => revision)).toEqual(made);
  expect(session.ended.aborted).toBe(false);
});

test("a member that has lost the others is no member to watch", async () => {
  await using here = await etcdWorld({ count: 3 });
  const [member, ...others] = here.members;
  const writer = await here.open();
  const last = await put(writer, "/a");
  const troubles: string[] = [];
  await using watcher = await openEtcdStore(parseEtcdAddress(`etcd://${member.address}`), {
    clock: systemClock,
    trouble: ({ message }) => void troubles.push(message),
  });
  const watch = follow(watcher, last - 1n);
  await waitFor(() => watch.changes().length === 1, { what: "the watch" });
  await Promise.all(others.map((other) => other.kill()));
  await waitFor(() => troubles.some((one) => one.includes("no leader")), { what: "its complaint" });
  for (const other of others) other.start();
  await put(writer, "/b");
  await waitFor(() => watch.changes().length === 2, { what: "the next change" });
  await watch.end();
});

test("a watcher that was cut off while etcd forgot what came next says that all must be read anew", async () => {
  await using here = await etcdWorld();
  const [member] = here.members;
  const writer = await here.open();
  const first = await put(writer, "/a");
  await using gate = await startGate(() => member.address);
  await using store = await openEtcdStore(parseEtcdAddress(`etcd://${gate.address}`), {
    clock: systemClock,
    trouble: () => undefined,
  });
  const watch = follow(store, first);
  await put(writer, "/b");
  await waitFor(() => watch.changes().length === 1, { what: "the watch" });
  gate.hold("back");
  await put(writer, "/c");
  const revision = `${await put(writer, "/c")}`;
  await administer(member, "kv/compaction", { revision });
  gate.lose();
  await watch.done;
  expect(watch.seen.slice(1)).toEqual([{ restart: true }]);
});

/** What is said of each thing that is checked. */
async function inspect({ address }: EtcdWorld): Promise<Record<string, string>> {
  const findings = await inspectEtcdStore(parseEtcdAddress(address));
  return Object.fromEntries(findings.map(({ check, state }) => [check, state]));
}

async function leaderOf(members: readonly EtcdMember[]): Promise<EtcdMember> {
  return waitFor(
    async () => {
      for (const member of members) {
        const status = await administer(member, "maintenance/status", {}).catch(() => undefined);
        const { header, leader } = (status ?? {}) as {
          header?: { member_id: string };
          leader?: string;
        };
        if (header !== undefined && header.member_id === leader) return member;
      }
      return undefined;
    },
    { what: "a leader" },
  );
}

test("who saw what a copy of an earlier time lacks writes nothing to it, though it has more by now", async () => {
  await using here = await etcdWorld();
  await using there = await etcdWorld();
  const [store, observer] = [await here.open(), await here.open()];
  const watch = follow(observer, await put(store, "/a"));
  const [[member], [other]] = [here.members, there.members];
  await Promise.all([member.kill(), other.kill()]);
  await replace(other.folder, member.folder);
  member.start();
  other.start();
  await put(store, "/given");
  await waitFor(() => watch.changes().length === 1, { what: "the change that will be lost" });
  const newcomer = await there.open();
  for (const key of ["/b", "/c", "/d"]) await put(newcomer, key);
  await Promise.all([member.kill(), other.kill()]);
  await replace(member.folder, other.folder);
  member.start();
  for (const key of ["/given", "/e"])
    await expect(surely(store, putting(key))).rejects.toMatchObject({
      code: "store-refused",
      hint: expect.stringContaining("restart"),
    });
  expect(await store.get(["/given", "/e"])).toEqual([undefined, undefined]);
  await watch.done;
  expect(watch.seen.at(-1)).toEqual({ restart: true });
});

async function replace(folder: string, by: string): Promise<void> {
  await rm(folder, { recursive: true });
  await cp(by, folder, { recursive: true });
}

test("a full etcd refuses, and says what to do", async () => {
  await using here = await etcdWorld({ flags: ["--quota-backend-bytes", "200000"] });
  const store = await here.open();
  const filling = async () => {
    for (let index = 0; index < 100; index++) await put(store, `/${index}`, "x".repeat(60_000));
  };
  await expect(filling()).rejects.toMatchObject({
    code: "store-refused",
    hint: expect.stringContaining("alarm disarm"),
  });
  expect(await store.get(["/0"])).toMatchObject([{ key: "/0" }]);
  const told = { version: "ok", members: "ok", alarms: "problem" };
  await expect.poll(() => inspect(here)).toMatchObject(told);
});

test("nobody there: nothing was changed, and that is said", async () => {
  await using here = await etcdWorld();
  const store = await here.open();
  await put(store, "/a");
  await here.members[0].kill();
  // What was written to a connection whose end is not known yet might have arrived.
  await expect(store.get(["/a"])).rejects.toMatchObject({ code: "store-unavailable" });
  await expect(store.transaction(putting("/b"))).rejects.toMatchObject({
    code: "store-unavailable",
  });
});

// Not beside the others: six members that choose leaders keep a busy machine from renewing sessions in time.
plain("a transaction is made once, whatever its leader had done of it when it died", async () => {
  await using here = await etcdWorld({ count: 3 });
  const near = await here.open();
  const watch = follow(near, await put(near, "/first"));
  const told: Revision[] = [];
  let leader = await leaderOf(here.members);
  await using gate = await startGate(() => leader.address);
  await using store = await openEtcdStore(parseEtcdAddress(`etcd://${gate.address}`), {
    clock: systemClock,
    trouble: () => undefined,
  });
  const isThere = async (key: string) => (await near.get([key]))[0] !== undefined;
  const steps: readonly (readonly [string, Direction[], () => Promise<boolean> | boolean])[] = [
    ["/not-received", ["there"], () => gate.holds("there")],
    ["/not-answered", ["back"], () => isThere("/not-answered")],
    ["/answered", [], () => isThere("/answered")],
  ];
  for (const [key, directions, isReached] of steps) {
    await put(store, `${key}/before`);
    gate.hold(...directions);
    const late = put(store, key);
    await waitFor(isReached, { what: `the leader to have come as far as ${key}` });
    if (directions.length === 0) await late;
    const dead = leader;
    await dead.kill();
    leader = await leaderOf(here.members.filter((one) => one !== dead));
    gate.lose();
    told.push(await late);
    dead.start();
  }
  await waitFor(() => watch.changes().length >= 2 * steps.length, { what: "all changes" });
  await watch.end();
  const made = watch.changes().filter(({ key }) => !key.endsWith("/before"));
  expect(made.map(({ revision }) => revision)).toEqual(told);
});
