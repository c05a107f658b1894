// Stores as sites run them: nearly full, managed, clustered, with learners, behind TLS.

import { once } from "node:events";
import { createServer } from "node:tls";
import { expect, test as plain } from "vitest";
import { type StoreUsage, isFilling, judgeUsage } from "#cluster/store-usage.ts";
import { keepMarks } from "#cluster/stores/etcd/marks.ts";
import { parseRedisAddress } from "#cluster/stores/redis/address.ts";
import { inspectRedisStore } from "#cluster/stores/redis/inspect.ts";
import { runHere } from "#test/cli/run-here.ts";
import { startRedis } from "#test/kit/redis-server.ts";
import { reservePort } from "#test/kit/reserved-port.ts";
import { etcdWorld } from "./etcd-world.ts";
import { memberSite } from "./member-site.ts";
import { printed, withEtcdctl } from "./printed-commands.ts";

const test = plain.concurrent;
const check = (address: string) => runHere(["store", "check", "--store", address]);

test("store check and the nodes warn at 70 % of etcd's quota, and the manual's commands make room", async () => {
  await using here = await etcdWorld({
    flags: [`--quota-backend-bytes=${8 * 2 ** 20}`, "--backend-batch-limit=1"],
  });
  await using site = await memberSite(here.address);
  while (!isFilling((await site.central.usage!())!)) await site.put("/filler", "x".repeat(60_000));
  expect((await check(here.address)).out).toMatch(
    /warning +space: .* [78]\d % of its quota of 8 MiB/,
  );
  const reported = Promise.withResolvers<StoreUsage | undefined>();
  await site.start("one", "10.1.7.0/24", { member: { more: { usage: reported.resolve } } });
  expect(judgeUsage(await reported.promise).state).toBe("warning");
  await withEtcdctl(here.members[0], ...printed("store.md", "Make room"));
  expect((await check(here.address)).out).toMatch(/ok +space/);
});

test.each([
  [{ appendonly: "no" }, "appendonly yes"],
  [{ "maxmemory-policy": "allkeys-lru" }, "maxmemory-policy noeviction"],
])(
  "a managed Redis with %o gets no new cluster, and keeps an existing one",
  async (settings, lacking) => {
    await using redis = await startRedis({ ...settings, "rename-command CONFIG": "" });
    const address = `redis://127.0.0.1:${redis.port}`;
    const init = await runHere(["cluster", "init", "--parent", "10.1.0.0/16", "--store", address]);
    expect(init).toMatchObject({ code: 1, err: expect.stringContaining(lacking) });
    expect(await check(address)).toMatchObject({ code: 7, out: expect.stringContaining(lacking) });
    await using site = await memberSite(address);
    expect(await site.join("one")).toMatchObject({ epoch: 1 });
  },
);

test("a Redis Cluster is named as the cause", async () => {
  using bus = reservePort();
  await using redis = await startRedis({ "cluster-enabled": "yes", "cluster-port": `${bus.port}` });
  expect((await check(`redis://127.0.0.1:${redis.port}`)).out).toContain(
    "Redis Cluster, which is not supported",
  );
});

test.each(["ca", "cert", "key"])("redis:// with %s= is refused", (name) => {
  expect(() => parseRedisAddress(`redis://host?${name}=/file`)).toThrow("write rediss://");
});

test("rediss:// sends the host's name", async () => {
  using reserved = reservePort();
  const names: string[] = [];
  await using server = createServer({
    SNICallback(name, answer) {
      names.push(name);
      answer(new Error("no certificate"));
    },
  });
  await once(server.listen(reserved.port, "localhost"), "listening");
  await expect(
    inspectRedisStore(parseRedisAddress(`rediss://localhost:${reserved.port}`)),
  ).rejects.toThrow("does not serve");
  expect(names).toEqual(["localhost"]);
});

test("no lease of etcd collects more than 256 transaction markers", async () => {
  let granted = 0;
  const marks = keepMarks(async () => `${++granted}`, { boottime: () => 0 });
  const taken = await Promise.all(Array.from({ length: 600 }, () => marks.current()));
  expect(
    [...Map.groupBy(taken, ({ lease }) => lease).values()].map(({ length }) => length),
  ).toEqual([256, 256, 88]);
});
