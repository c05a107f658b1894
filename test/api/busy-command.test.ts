// A command that is busy itself must not blame the broker or the store for the time.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { open } from "#api/broker-connection.ts";
import { impatient } from "#cluster/impatient-store.ts";
import { testCluster } from "#test/kit/central-store.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const block = (milliseconds: number) =>
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, milliseconds);

test("a broker whose answer waits to be read does not hang", async () => {
  await using folder = await temporaryFolder();
  const socket = join(folder.path, "broker.sock");
  await using server = createServer(({ url }, response) => {
    response.setHeader("Connection", "close").end();
    if (url === "/healthz") setImmediate(() => block(2_200));
  });
  await once(server.listen(socket), "listening");
  expect((await open(socket, "GET", "/readyz")).resume().statusCode).toBe(200);
});

test("a store that has accepted the connection is not absent", async () => {
  await using cluster = await testCluster();
  await using server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const servers = [`localhost:${(server.address() as AddressInfo).port}`];
  const store = { ...cluster.store, get: () => delay(2_500, []) };
  const reading = impatient({ ...cluster, store, servers }).store.get([]);
  // The probe begins after 500 ms.
  setTimeout(() => setImmediate(() => block(1_200)), 500);
  expect(await reading).toEqual([]);
});
