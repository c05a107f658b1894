// The books in a real etcd and a real Redis, with servers that are processes of their own.

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { afterAll } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { type BooksPlace, booksContract } from "#test/contract/books.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { run } from "#test/kit/process.ts";
import { startRedis } from "#test/kit/redis-server.ts";

const PROCESS = join(import.meta.dirname, "../contract/claiming-process.ts");
const undo = new AsyncDisposableStack();
afterAll(() => undo.disposeAsync());

const place = (address: string): BooksPlace => ({
  open: () => openCentralStore(address, { clock: systemClock, trouble: console.error }),
  async race(plan) {
    const told = ["a", "b", "c", "d"].map((name) =>
      run([process.execPath, PROCESS, address, name, plan]),
    );
    return (await Promise.all(told)).join("").trim().split("\n");
  },
  [Symbol.asyncDispose]: () => Promise.resolve(),
});

const etcd = undo.use(await startEtcd());
booksContract("etcd", () =>
  Promise.resolve(place(`etcd://${etcd.members[0].address}/${randomUUID()}`)),
);

const redis = undo.use(await startRedis());
booksContract("Redis", () =>
  Promise.resolve(place(`redis://127.0.0.1:${redis.port}?prefix=${randomUUID()}`)),
);
