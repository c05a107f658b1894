// What a client of the central store sees when its Redis dies, stands still, changes or goes back to an earlier state.

import { cp, rm } from "node:fs/promises";
import { expect, test as plain } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import type { Store } from "#cluster/store.ts";
import { parseRedisAddress } from "#cluster/stores/redis/address.ts";
import { inspectRedisStore } from "#cluster/stores/redis/inspect.ts";
import { openRedisStore } from "#cluster/stores/redis/open.ts";
import { ip } from "#core/address/address.ts";
import { SECOND } from "#core/time.ts";
import type { BrokerError } from "#core/errors.ts";
import { withSession } from "#test/contract/store-sessions.ts";
import { storeUnderFaults } from "#test/contract/store-under-faults.ts";
import { follow, put, putting } from "#test/kit/central-client.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { startMember } from "#test/kit/cluster-member.ts";
import { type RedisServer, type Settings, startRedis } from "#test/kit/redis-server.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const test = plain.concurrent;

interface World extends AsyncDisposable {
  readonly server: RedisServer;
  readonly troubles: BrokerError[];
  open(query?: string): Promise<Store>;
}

async function world(settings: Settings = {}): Promise<World> {
  await using undo = new AsyncDisposableStack();
  const server = undo.use(await startRedis(settings));
  const troubles: BrokerError[] = [];
  const kept = undo.move();
  return {
    server,
    troubles,
    async open(query = "") {
      const address = parseRedisAddress(`redis://127.0.0.1:${server.port}${query}`);
      const trouble = (error: BrokerError) => void troubles.push(error);
      return kept.use(await openRedisStore(address, { clock: systemClock, trouble }));
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

storeUnderFaults("Redis", async () => {
  const server = await startRedis();
  return {
    address: `redis://127.0.0.1:${server.port}`,
    restart: () => killAndRestart(server),
    pause: () => server.kill("SIGSTOP"),
    resume: () => server.kill("SIGCONT"),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
});

async function killAndRestart(server: RedisServer): Promise<void> {
  server.kill("SIGKILL");
  await server.restart();
}

test.for([
  [
    "flushes too late",
    "appendfsync always",
    "CONFIG SET appendfsync everysec",
    "CONFIG SET appendfsync always",
  ],
  [
    "may drop keys",
    "noeviction",
    "CONFIG SET maxmemory-policy allkeys-lru",
    "CONFIG SET maxmemory-policy noeviction",
  ],
  ["is full", "raise its maxmemory", "CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0"],
  ["became a replica", "name the master", "REPLICAOF 127.0.0.1 1", "REPLICAOF NO ONE"],
  [
    "lets us read only",
    "with @write",
    "ACL SETUSER default -@write",
    "ACL SETUSER default +@write",
  ],
] as const)("a store that %s takes no write until it is mended", async ([, remedy, harm, cure]) => {
  await using here = await world();
  const before = await put(await here.open(), "/a");
  await here.server.command(...harm.split(" "));
  const store = await here.open();
  const refusal = await store.transaction(putting("/b")).catch((thrown: BrokerError) => thrown);
  expect(refusal).toMatchObject({ code: "store-refused" });
  expect("code" in refusal && refusal.message + refusal.hint).toContain(remedy);
  expect(await store.get(["/a"])).toMatchObject([{ revision: before }]);
  await here.server.command(...cure.split(" "));
  expect(await put(store, "/b")).toBe(before + 1n);
});

test("nobody who saw more writes to a store that was emptied", async () => {
  await using here = await world();
  const [store, newcomer] = [await here.open(), await here.open()];
  await put(store, "/a");
  const last = await put(store, "/a");
  const watch = follow(store, last);
  await here.server.command("FLUSHALL");
  await expect(store.transaction(putting("/b"))).rejects.toMatchObject({
    code: "store-refused",
    message: expect.stringContaining("went back"),
    hint: expect.stringContaining("restart this process"),
  });
  await watch.done;
  expect(watch.seen).toEqual([{ restart: true }]);
  expect(here.troubles.filter(({ code }) => code === "store-refused")).toHaveLength(1);
  expect(await store.get(["/a"])).toEqual([undefined]);
  expect(await put(newcomer, "/a")).toBe(1n);
});

test("a store that was emptied is filled again by the nodes that live", async () => {
  await using here = await world();
  const open = () =>
    openCentralStore(`redis://127.0.0.1:${here.server.port}`, {
      clock: systemClock,
      trouble: () => undefined,
    });
  const { store, keys } = await open();
  await using _store = store;
  await put(store, keys.config, JSON.stringify(CONFIG));
  await using node = startMember(`${here.server.folder}/member.json`, open);
  const { epoch } = await node.member(1);
  node.lease("10.1.7.5");
  await here.server.command("FLUSHALL");
  await put(await here.open(), keys.config, JSON.stringify(CONFIG));
  node.lease("10.1.7.6");
  expect(await node.member(2)).toMatchObject({ epoch });
  const told = ["10.1.7.5", "10.1.7.6"].map((one) => keys.pool(ip(one)));
  await waitFor(async () => (await store.get(told)).every((one) => one !== undefined), {
    what: "both leases",
  });
});

test("an old copy is known although others have written more to it since", async () => {
  await using here = await world();
  const { server } = here;
  const store = await here.open();
  await put(store, "/a");
  await cp(`${server.folder}/appendonlydir`, `${server.folder}/copy`, { recursive: true });
  const last = await put(store, "/lost");
  const watch = follow(store, last);
  server.kill("SIGKILL");
  await rm(`${server.folder}/appendonlydir`, { recursive: true });
  await cp(`${server.folder}/copy`, `${server.folder}/appendonlydir`, { recursive: true });
  await server.restart();
  const newcomer = await here.open();
  for (const key of ["/b", "/c", "/d"]) await put(newcomer, key);
  await expect(store.transaction(putting("/e"))).rejects.toMatchObject({ code: "store-refused" });
  await watch.done;
  expect(watch.seen.at(-1)).toEqual({ restart: true });
});

const overRestart = withSession(async (seconds) => {
  await using here = await world();
  const [owner, other] = [await here.open(), await here.open()];
  const session = await owner.session(seconds);
  const changes = [{ key: "/held", value: "", session }];
  await owner.transaction({ ...putting("/held"), changes });
  const { revision } = await other.range("/", { limit: 1 });
  const watch = follow(other, revision);
  here.server.kill("SIGKILL");
  await here.server.restart();
  const deadline = session.deadline();
  const isKept = () => {
    session.ended.throwIfAborted();
    return session.deadline() > deadline;
  };
  await waitFor(isKept, { what: "the session to be kept" });
  expect(watch.changes()).toEqual([]);
  const silent = session.deadline() - seconds * SECOND;
  await owner[Symbol.asyncDispose]();
  expect(session.ended.aborted).toBe(true);
  await waitFor(() => watch.changes().length === 1, { what: "the session's end" });
  const silence = systemClock.boottime() - silent;
  await watch.end();
  expect(silence).toBeGreaterThan(seconds * SECOND);
  expect(silence).toBeLessThan(3 * seconds * SECOND);
}, 3);
test("a session outlives a restart of its server, and lapses when nobody keeps it", overRestart);

test("the functions are loaded again when somebody takes them away", async () => {
  await using here = await world();
  const store = await here.open();
  const before = await put(store, "/a");
  await here.server.command("FUNCTION", "FLUSH");
  expect(await put(store, "/b")).toBe(before + 1n);
});

test("a look at the server names what is wrong, and the remedy", async () => {
  await using here = await world();
  const address = parseRedisAddress(`redis://127.0.0.1:${here.server.port}`);
  const worse = async () => {
    const findings = await inspectRedisStore(address);
    return findings.filter(({ check, state }) => state !== "ok" && check !== "rights");
  };
  expect(await worse()).toEqual([]);
  await here.server.command("CONFIG", "SET", "appendfsync", "everysec", "maxmemory", "1mb");
  expect(await worse()).toMatchObject([
    {
      check: "durability",
      state: "problem",
      detail: expect.stringContaining("appendfsync always"),
    },
    { check: "memory", state: "warning", remedy: expect.stringContaining("maxmemory") },
  ]);
});

test.for([
  ["forward", -3_600_000],
  ["back", 3_600_000],
] as const)(
  "a clock that is set %s ends no session and forgets no transaction",
  async ([, step]) => {
    await using here = await world();
    const store = await here.open();
    const session = await store.session(30);
    const held = { ...putting("/held"), changes: [{ key: "/held", value: "", session }] };
    const outcome = await store.transaction(held);
    const head = "{cocoon-net}head";
    const clock = async () => Number(await here.server.command("HGET", head, "clock"));
    const before = await clock();
    // As if the last call had been an hour away.
    await here.server.command("HINCRBY", head, "at", `${step}`);
    await put(store, "/a");
    expect(await clock()).toBeGreaterThanOrEqual(before);
    expect(await store.transaction(held)).toEqual(outcome);
    expect(await store.get(["/held"])).toMatchObject([{ key: "/held" }]);
  },
);

test("a watch from before the oldest change that is kept says so", async () => {
  await using here = await world();
  const store = await here.open();
  const first = await put(store, "/a");
  for (const key of ["/b", "/c", "/d"]) await put(store, key);
  await here.server.command("XTRIM", "{cocoon-net}changes", "MAXLEN", "2");
  const watch = follow(store, first);
  await watch.done;
  expect(watch.seen).toEqual([{ restart: true }]);
});

test("who may only look waits for others to end a session, and does not ask without a pause", async () => {
  await using here = await world();
  const [owner, viewer] = [await here.open(), await here.open()];
  await owner.session(1);
  await owner[Symbol.asyncDispose]();
  await here.server.command("ACL", "SETUSER", "default", "-@write");
  const watch = follow(viewer, 0n);
  const reads = async () => {
    const calls = await here.server.command("INFO", "commandstats");
    return Number(/cmdstat_xread:calls=(\d+)/.exec(calls)?.[1] ?? 0);
  };
  // The session is over after one and a half seconds.
  await waitFor(async () => (await reads()) >= 3, { what: "reads behind its end" });
  const begun = systemClock.boottime();
  const before = await reads();
  // Between the next two lies a whole pause, however late we look.
  await waitFor(async () => (await reads()) > before + 1, { what: "two more reads" });
  expect(systemClock.boottime() - begun).toBeGreaterThan(1_000);
  await watch.end();
});

test("a watch that is refused tries again after a pause", async () => {
  await using here = await world();
  const store = await here.open();
  await here.server.command("ACL", "SETUSER", "default", "-@stream");
  const begun = systemClock.boottime();
  const watch = follow(store, 0n);
  await waitFor(() => here.troubles.length > 1, { what: "two refusals" });
  expect(systemClock.boottime() - begun).toBeGreaterThan(1_000);
  await here.server.command("ACL", "SETUSER", "default", "+@stream");
  await put(store, "/a");
  await waitFor(() => watch.changes().length === 1, { what: "the change" });
  await watch.end();
});
