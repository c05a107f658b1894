// An exported object gets its previous block, or an error.

import { expect, test } from "vitest";
import { startPoolsServer } from "#test/kit/pools-server.ts";
import { WAIT, childOf, consumersOf, from, requestsOf } from "./requests.ts";

test.each(consumersOf("main"))(
  "an imported %s keeps its block, also after waiting",
  async (kind, spec) => {
    await using server = await startPoolsServer();
    const { create, apply, state } = requestsOf(server.operator);
    const had = (block: string) => ({
      [kind === "vip" ? "allocatedAddress" : "allocatedCIDR"]: block,
    });
    await create(kind, "early", { ...spec, ...WAIT }, {}, had("10.0.0.9/32"));
    await create("pool", "main", { cidr: "10.0.0.0/24" });
    await apply(kind, "late", { spec, status: had("10.0.0.7/32") });
    expect(await state(kind, "late")).toBe("10.0.0.7/32");
    await expect.poll(() => state(kind, "early")).toBe("10.0.0.9/32");
    for (const [block, status] of [
      ["10.0.0.7/32", 409],
      ["10.9.0.0/32", 422],
      ["10.0.0.64/28", 422],
      ["ten", 422],
    ] as const)
      expect(await create(kind, "other", spec, {}, had(block))).toMatchObject({ status });
    const { headers } = await apply(kind, "late", { spec, status: had("10.0.0.8/32") });
    expect(headers.get("warning")).toContain("already exists and has 10.0.0.7/32");
  },
);

test("a block from the child of a LeastUtilized pool returns to that child", async () => {
  await using server = await startPoolsServer();
  const { create } = requestsOf(server.operator);
  await create("pool", "main", { cidr: "10.0.0.0/16", allocation: { strategy: "LeastUtilized" } });
  await create("pool", "zone", childOf("main", 24));
  const status = { allocatedCIDR: "10.0.0.32/28", poolRef: { name: "zone" } };
  expect((await create("claim", "web", from("main"), {}, status)).body).toMatchObject({ status });
});

test("an overlap is Invalid for server-side apply and a Conflict for create", async () => {
  await using server = await startPoolsServer();
  const { create, apply } = requestsOf(server.operator);
  const spec = { cidr: "10.0.0.0/24" };
  await create("pool", "one", spec);
  expect((await create("pool", "two", spec)).body).toMatchObject({ code: 409, reason: "Conflict" });
  expect((await apply("pool", "two", { spec })).body).toMatchObject({
    code: 422,
    reason: "Invalid",
  });
  expect(await apply("pool", "one", { metadata: { resourceVersion: "1" }, spec })).toMatchObject({
    status: 409,
  });
});

test.each([
  ["a LeastUtilized parent", from("main")],
  ["a selector that matches the parent", { poolSelector: { matchLabels: {} }, prefixLength: 28 }],
])("a claim with %s leaves the block of a late child pool to that pool", async (_name, spec) => {
  await using server = await startPoolsServer();
  const { create, state, field } = requestsOf(server.operator);
  const status = { allocatedCIDR: "10.0.0.32/28", poolRef: { name: "zone" } };
  await create("pool", "main", { cidr: "10.0.0.0/16", allocation: { strategy: "LeastUtilized" } });
  expect((await create("claim", "web", spec, {}, status)).body).toMatchObject({
    code: 404,
    message: expect.stringContaining("came from pool zone"),
  });
  await create("claim", "web", { ...spec, ...WAIT }, {}, status);
  expect(await field("claim", "web", "status.poolRef")).toEqual(status.poolRef);
  const block = { allocatedCIDR: "10.0.0.0/24" };
  expect(await create("pool", "zone", childOf("main", 24), {}, block)).toMatchObject({
    status: 201,
  });
  await expect.poll(() => state("claim", "web")).toBe(status.allocatedCIDR);
});
