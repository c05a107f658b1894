// Redis as sites run it: with certificates and users, and with sentinels.

import { writeFile } from "node:fs/promises";
import { expect, test as plain } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import type { Store } from "#cluster/store.ts";
import { parseRedisAddress } from "#cluster/stores/redis/address.ts";
import { inspectRedisStore } from "#cluster/stores/redis/inspect.ts";
import { openRedisStore } from "#cluster/stores/redis/open.ts";
import { follow, put, putting } from "#test/kit/central-client.ts";
import { run } from "#test/kit/process.ts";
import { type RedisServer, startRedis } from "#test/kit/redis-server.ts";
import { reservePort } from "#test/kit/reserved-port.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const test = plain.concurrent;

const open = (address: string): Promise<Store> =>
  openRedisStore(parseRedisAddress(address), { clock: systemClock, trouble: () => undefined });

test("certificates, users and passwords open the store, each as far as it may", async () => {
  await using folder = await temporaryFolder();
  const [key, cert] = [`${folder.path}/key.pem`, `${folder.path}/certificate.pem`];
  const made = "openssl req -x509 -nodes -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256";
  const named = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"];
  await run([...made.split(" "), ...named, "-keyout", key, "-out", cert]);
  using reserved = reservePort();
  const { port } = reserved;
  const rights = "~{cocoon-net}* +@connection +@read +time +fcall_ro";
  await using server = await startRedis(
    {
      port: "0",
      "tls-port": `${port}`,
      "tls-cert-file": cert,
      "tls-key-file": key,
      "tls-ca-cert-file": cert,
      "user default": "off",
      "user node": `on >one ${rights} +@write +fcall +function|load`,
      "user viewer": `on >two ${rights}`,
    },
    { port },
  );
  const secret = `${folder.path}/secret`;
  const address = `rediss://127.0.0.1:${server.port}?ca=${cert}&cert=${cert}&key=${key}&password-file=${secret}`;
  await writeFile(secret, "one\n");
  await using node = await open(`${address}&user=node`);
  const revision = await put(node, "/a");
  await writeFile(secret, "two\n");
  await using viewer = await open(`${address}&user=viewer`);
  expect(await viewer.get(["/a"])).toMatchObject([{ revision }]);
  await expect(viewer.transaction(putting("/a"))).rejects.toMatchObject({ code: "store-refused" });

  await using stranger = await open(`${address}&user=node`);
  await expect(stranger.get(["/a"])).rejects.toMatchObject({
    code: "store-refused",
    hint: expect.stringContaining("password"),
  });
  const unknown = open(`rediss://127.0.0.1:${server.port}`).then(async (store) => {
    await using _store = store;
    return await store.get(["/a"]);
  });
  await expect(unknown).rejects.toMatchObject({
    code: "store-unavailable",
    message: expect.stringContaining("certificate"),
  });
});

interface Site extends AsyncDisposable {
  readonly address: string;
  readonly master: RedisServer;
  readonly replicas: readonly RedisServer[];
  /** Kills the master, and has the sentinel see it at once: one that always did would give up a master that is merely late. */
  loseMaster(): Promise<void>;
  open(query?: string): Promise<Store>;
}

/** A master, two replicas and a sentinel that knows them. */
async function site(): Promise<Site> {
  await using undo = new AsyncDisposableStack();
  const settings = { "min-replicas-to-write": "1", "repl-diskless-sync-delay": "0" };
  const master = undo.use(await startRedis(settings));
  const replicaof = `127.0.0.1 ${master.port}`;
  const replicas = await Promise.all(
    [1, 2].map(async () => undo.use(await startRedis({ ...settings, replicaof }))),
  );
  const watched = {
    "sentinel monitor": `main ${replicaof} 1`,
    "sentinel down-after-milliseconds": "main 600000",
    // Replicas that have just stood still may be passed over at first: it looks again after twice this time.
    "sentinel failover-timeout": "main 5000",
  };
  const sentinel = undo.use(await startRedis(watched, { sentinel: true }));
  await waitFor(async () => /slaves=2/.test(await sentinel.command("INFO", "sentinel")), {
    what: "the sentinel to know both replicas",
  });
  const kept = undo.move();
  const address = `redis+sentinel://127.0.0.1:${sentinel.port}/main`;
  return {
    address,
    master,
    replicas,
    async loseMaster() {
      await master.end();
      await sentinel.command("SENTINEL", "SET", "main", "down-after-milliseconds", "1000");
    },
    open: async (query = "") => kept.use(await open(address + query)),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

test("what no replica has is not answered, and made again by the next master", async () => {
  await using here = await site();
  const { master, replicas } = here;
  const [writer, watcher] = [await here.open(), await here.open()];
  const watch = follow(watcher, await put(writer, "/first"));
  const early = await put(writer, "/early");
  await waitFor(() => watch.changes().length === 1, { what: "the first change" });

  for (const replica of replicas) replica.kill("SIGSTOP");
  let isAnswered = false;
  const late = put(writer, "/late").finally(() => (isAnswered = true));
  const has = async () => master.command("HEXISTS", "{cocoon-net}entries", "/late");
  await waitFor(async () => (await has()) === "1", { what: "the master to have it" });
  const since = systemClock.boottime();
  // Longer than the master waits for its replicas.
  await waitFor(() => systemClock.boottime() > since + 2_500, { what: "the master's answer" });
  expect(isAnswered).toBe(false);
  await here.loseMaster();
  for (const replica of replicas) replica.kill("SIGCONT");

  const revision = await late;
  const last = await put(writer, "/last");
  await waitFor(() => watch.changes().length >= 3, { what: "every change" });
  await watch.end();
  expect(watch.changes()).toEqual([
    { key: "/early", value: "", revision: early },
    { key: "/late", value: "", revision },
    { key: "/last", value: "", revision: last },
  ]);
});

test("a master that may lose what its replicas have takes no write", async () => {
  await using here = await site();
  const store = await here.open();
  const before = await put(store, "/a");
  // Back before the sentinels miss it, it would take from them what it has lost.
  await here.master.command("CONFIG", "SET", "appendfsync", "everysec");
  const another = await here.open();
  await expect(another.transaction(putting("/b"))).rejects.toMatchObject({
    code: "store-refused",
    message: expect.stringContaining("appendfsync always"),
  });
  expect(await another.get(["/a"])).toMatchObject([{ revision: before }]);
});

test("of two replicas both must have a change, or the look at the store says what may be lost", async () => {
  await using here = await site();
  const [late] = here.replicas;
  const judge = async (query = "") => {
    const findings = await inspectRedisStore(parseRedisAddress(here.address + query));
    return findings.filter(({ check }) => check === "replicas" || check === "durability");
  };
  expect(await judge()).toMatchObject([
    { check: "durability", state: "ok" },
    { check: "replicas", state: "warning", remedy: expect.stringContaining("?replicas=2") },
  ]);
  expect(await judge("?replicas=2")).toMatchObject([
    { state: "problem", detail: expect.stringContaining("min-replicas-to-write 2") },
    { state: "ok" },
  ]);
  expect(await judge("?replicas=3")).toMatchObject([{ state: "problem" }, { state: "problem" }]);

  await here.master.command("CONFIG", "SET", "min-replicas-to-write", "2");
  const store = await here.open("?replicas=2");
  await put(store, "/early");
  late?.kill("SIGSTOP");
  let isAnswered = false;
  const change = put(store, "/late").finally(() => (isAnswered = true));
  const has = async () => here.master.command("HEXISTS", "{cocoon-net}entries", "/late");
  await waitFor(async () => (await has()) === "1", { what: "the master to have it" });
  const since = systemClock.boottime();
  // Longer than the master waits for its replicas.
  await waitFor(() => systemClock.boottime() > since + 2_500, { what: "the master's answer" });
  expect(isAnswered).toBe(false);
  late?.kill("SIGCONT");
  await change;
});
