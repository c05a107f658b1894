// Limits answer with their name, and only real pools use up metric labels.

import { expect, test } from "vitest";
import { MAX_EVENT_READERS } from "#api/event-stream.ts";
import { poolAt } from "#core/ipam/identity.ts";
import { MAX_HEADER_BYTES } from "#serve/access/limits.ts";
import { MAX_POOLS } from "#serve/access/metrics.ts";
import { createClaim, createPool, remove } from "#test/kit/books.ts";
import { startPoolsServer } from "#test/kit/pools-server.ts";
import { startServing } from "./serving.ts";

test("one event reader too many gets 429, and large headers get 431", async () => {
  await using server = await startServing();
  const readers = Array.from({ length: MAX_EVENT_READERS + 1 }, () =>
    server.ask("/v1/events", { local: true }),
  );
  expect(await Promise.race(readers)).toMatchObject({
    status: 429,
    text: expect.stringContaining(`${MAX_EVENT_READERS}`),
  });
  const answer = await server.ask("/apis", {
    local: true,
    headers: { large: "x".repeat(MAX_HEADER_BYTES) },
  });
  expect(answer).toMatchObject({
    status: 431,
    text: expect.stringContaining(`limit of ${MAX_HEADER_BYTES} bytes`),
  });
});

test.each([true, undefined] as const)(
  "headers of megabytes get 431 too; local: %s",
  async (local) => {
    await using server = await startServing();
    const headers = { large: "x".repeat(8 << 20) };
    for (let round = 0; round < 5; round++)
      expect((await server.ask("/apis", { ...(local && { local }), headers })).status).toBe(431);
  },
);

test("dry runs, missing pools and deleted pools leave the labels to real pools", async () => {
  await using pools = await startPoolsServer();
  let { objects } = pools;
  await using server = await startServing(
    {},
    {
      objects,
      api(observed) {
        objects = observed;
        return async (_caller, _request, response) => void response.end();
      },
    },
  );
  await Promise.all(
    Array.from({ length: MAX_POOLS }, async (_, index) => {
      const spec = { cidr: `10.0.${index}.0/24` };
      await createPool(objects, `dry-${index}`, spec, { dryRun: true });
      await createClaim(objects, `c${index}`, {
        poolRef: { name: `missing-${index}` },
        waitForPool: true,
      });
      await createPool(objects, `old-${index}`, spec);
      await remove(objects, poolAt("", `old-${index}`));
    }),
  );
  await createPool(objects, "real", { cidr: "10.1.0.0/24" });
  const { text } = await server.ask("/metrics", { local: true });
  expect(text).toContain('verb="create",pool="real"');
  expect(text).not.toMatch(/pool="(dry|missing)-/);
  expect(new Set(text.match(/pool="old-\d+"/g)).size).toBe(MAX_POOLS - 1);
});
