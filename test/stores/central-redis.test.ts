// The central store in a real Redis keeps what every backend keeps.

import { randomUUID } from "node:crypto";
import { afterAll, beforeAll } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { parseRedisAddress } from "#cluster/stores/redis/address.ts";
import { openRedisStore } from "#cluster/stores/redis/open.ts";
import { centralStoreContract } from "#test/contract/central-store.ts";
import { type RedisServer, startRedis } from "#test/kit/redis-server.ts";

let server: RedisServer;
beforeAll(async () => {
  server = await startRedis();
});
afterAll(() => server[Symbol.asyncDispose]());

centralStoreContract("a central store in Redis", async () => {
  const address = parseRedisAddress(`redis://127.0.0.1:${server.port}?prefix=${randomUUID()}`);
  const surroundings = { clock: systemClock, trouble: console.error };
  return {
    open: () => openRedisStore(address, surroundings),
    forget: (revision) =>
      server.command("XTRIM", `${address.tag}changes`, "MINID", `${revision + 1n}-0`),
    remove: async () => undefined,
  };
});
