// Whoever waits at a terminal hears soon that nobody is there, and is patient with a store that is slow.

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, test } from "vitest";
import { impatient } from "#cluster/impatient-store.ts";
import type { Entry } from "#cluster/store.ts";
import { testCluster } from "#test/kit/central-store.ts";
import { reservePort } from "#test/kit/reserved-port.ts";

test("a read of a store whose servers refuse connections says so, with their names", async () => {
  await using cluster = await testCluster();
  using one = reservePort();
  using other = reservePort();
  const servers = [one, other].map(({ port }) => `127.0.0.1:${port}`);
  const store = { ...cluster.store, get: () => new Promise<never>(() => undefined) };
  await expect(impatient({ ...cluster, store, servers }).store.get([])).rejects.toMatchObject({
    code: "store-unavailable",
    message: expect.stringContaining(
      `no store answers at ${servers.join(", ")}: connect ECONNREFUSED`,
    ),
  });
});

test("one server that takes connections is enough to wait for its answer", async () => {
  await using cluster = await testCluster();
  using gone = reservePort();
  const late = Promise.withResolvers<readonly (Entry | undefined)[]>();
  const there = createServer((socket) => {
    socket.on("error", () => undefined);
    late.resolve([undefined]);
  });
  await once(there.listen(0, "127.0.0.1"), "listening");
  const store = { ...cluster.store, get: () => late.promise };
  const { port } = there.address() as AddressInfo;
  const servers = [gone.port, port].map((place) => `127.0.0.1:${place}`);
  expect(await impatient({ ...cluster, store, servers }).store.get(["/a"])).toEqual([undefined]);
  there.close();
});
