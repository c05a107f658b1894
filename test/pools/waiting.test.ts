// Objects that arrive before their pool.

import { expect, test } from "vitest";
import { startPoolsServer } from "#test/kit/pools-server.ts";
import { WAIT, childOf, consumersOf, from, requestsOf } from "./requests.ts";

test.each(consumersOf("main"))(
  "a %s waits only on request, and gives the current reason",
  async (kind, spec) => {
    await using server = await startPoolsServer();
    const { create, remove, patch, state, field } = requestsOf(server.operator);
    expect(await create(kind, "a", spec)).toMatchObject({
      status: 404,
      body: { message: expect.stringContaining("spec.waitForPool") },
    });
    for (const name of ["a", "b"])
      expect(await create(kind, name, { ...spec, ...WAIT })).toMatchObject({
        status: 201,
        body: { status: { phase: "Pending" } },
      });
    expect(await patch(kind, "b", { metadata: { labels: { a: "b" } } })).toMatchObject({
      status: 200,
    });
    expect(await state(kind, "b")).toBe("PoolNotFound");
    await create("pool", "main", { ...childOf("root", 32), ...WAIT, visibility: "platform" });
    await expect.poll(() => state(kind, "b")).toBe("PoolNotReady");
    await create("pool", "root", { cidr: "10.0.0.0/24" });
    await expect.poll(() => state(kind, "b")).toBe("PoolExhausted");
    expect(await state(kind, "a")).toBe("10.0.0.0/32");
    expect(await state("pool", "main")).toBe("10.0.0.0/32");
    expect(await create(kind, "c", spec)).toMatchObject({ status: 507 });
    await remove(kind, "a");
    await expect.poll(() => state(kind, "b")).toBe("10.0.0.0/32");
    await patch(kind, "b", { spec: { waitForPool: false } });
    expect(await field(kind, "b", "status.observedGeneration")).toBe(2);
  },
);

test("a claim with a selector reports a full pool, and no match once that pool is gone", async () => {
  await using server = await startPoolsServer();
  const { create, remove, state } = requestsOf(server.operator);
  const labels = { env: "prod" };
  await create("claim", "web", { poolSelector: { matchLabels: labels }, prefixLength: 24 });
  await create("pool", "small", { cidr: "10.0.0.0/28" }, { labels });
  await expect.poll(() => state("claim", "web")).toBe("PoolExhausted");
  await remove("pool", "small");
  await expect.poll(() => state("claim", "web")).toBe("NoPoolMatch");
});

test("a fixed address is bound first, and an impossible claim does not block others", async () => {
  await using server = await startPoolsServer();
  const { create, state } = requestsOf(server.operator);
  const spec = { ...from("main", 32), ...WAIT };
  await create("claim", "six", { ...spec, ipFamily: "IPv6" });
  await create("claim", "any", spec);
  for (const name of ["fixed", "second"])
    await create("claim", name, { ...spec, address: "10.0.0.0" });
  await create("pool", "main", { cidr: "10.0.0.0/24" });
  await expect
    .poll(() => Promise.all(["six", "any", "fixed", "second"].map((name) => state("claim", name))))
    .toEqual(["PoolUnsuitable", "10.0.0.1/32", "10.0.0.0/32", "AddressInUse"]);
});

test("an IPv6-only VIP has its address in both fields", async () => {
  await using server = await startPoolsServer();
  const { create } = requestsOf(server.operator);
  await create("pool", "six", { addresses: ["2001:db8::1"] });
  const { body } = await create("vip", "shop", { poolRef: { name: "six" }, addressFamily: "ipv6" });
  expect(body).toMatchObject({
    status: { allocatedAddress: "2001:db8::1/128", allocatedIPv6Address: "2001:db8::1/128" },
  });
});

test("a claim on a LeastUtilized pool is bound when a pool below it has room again", async () => {
  await using server = await startPoolsServer();
  const { create, remove, state } = requestsOf(server.operator);
  const allocation = { strategy: "LeastUtilized" };
  await create("pool", "root", { cidr: "10.0.0.0/28", allocation });
  await create("pool", "region", { ...childOf("root"), allocation });
  await create("pool", "zone", childOf("region"));
  await create("claim", "first", from("root"));
  await create("claim", "second", { ...from("root"), ...WAIT });
  // Once this one is bound, the server has finished its first attempt for the other.
  await create("claim", "marker", { ...from("other"), ...WAIT });
  await create("pool", "other", { cidr: "10.1.0.0/28" });
  await expect.poll(() => state("claim", "marker")).toBe("10.1.0.0/28");
  expect(await state("claim", "second")).toBe("PoolExhausted");
  await remove("claim", "first");
  await expect.poll(() => state("claim", "second")).toBe("10.0.0.0/28");
});

test("a claim with a selector reports that its only match is Pending", async () => {
  await using server = await startPoolsServer();
  const { create, state } = requestsOf(server.operator);
  const labels = { env: "prod" };
  const spec = { poolSelector: { matchLabels: labels }, prefixLength: 28, ipFamily: "IPv4" };
  await create("claim", "early", spec);
  await create("pool", "zone", { ...childOf("root", 24), ...WAIT }, { labels });
  await create("claim", "late", spec);
  const states = () => Promise.all(["early", "late"].map((name) => state("claim", name)));
  await expect.poll(states).toEqual(["PoolNotReady", "PoolNotReady"]);
  await create("pool", "root", { cidr: "10.0.0.0/16" });
  await expect.poll(states).toEqual(["10.0.0.0/28", "10.0.0.16/28"]);
});

test("a VIP with a fixed address waits for the pool that contains it", async () => {
  await using server = await startPoolsServer();
  const { create, patch, state, field } = requestsOf(server.operator);
  const tenant = requestsOf(await server.tenant("alpha"));
  await create("vip", "inside", { address: "10.0.0.5", ...WAIT });
  await create("vip", "outside", { address: "10.9.0.5", ...WAIT });
  const before = await tenant.create("vip", "other", { address: "10.0.0.6", ...WAIT });
  const pool = { cidrs: ["10.0.0.0/24"], visibility: "shared", allowedProjects: ["beta"] };
  expect(await create("pool", "main", pool)).toMatchObject({ status: 201 });
  await expect.poll(() => state("vip", "inside")).toBe("10.0.0.5/32");
  expect(await field("pool", "main", "status.capacity.allocated")).toBe(1);
  expect(await state("vip", "outside")).toBe("NoPoolMatch");
  await patch("vip", "outside", { spec: { waitForPool: false } });
  await expect.poll(() => state("vip", "outside")).toBe("10.9.0.5/32");
  expect((await tenant.get("vip", "other")).body).toEqual(before.body);
});
