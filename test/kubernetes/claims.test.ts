// A claim's life through the real kubectl: what it gets, what it is refused, and what is left of it.

import { expect, test } from "vitest";
import { overlaps, parsePrefix } from "#core/address/prefix.ts";
import { claimManifest, listManifest, poolManifest } from "#test/kit/manifests.ts";
import { type Client, startPoolsServer } from "#test/kit/pools-server.ts";

const available = async ({ kubectl }: Client, pool: string) =>
  Number((await kubectl(`get ippool ${pool} -o jsonpath={.status.capacity.available}`)).text);
const v4 = { ipFamily: "IPv4" } as const;

test("a claim is bound in the answer to its creation, with an allocation of the same block, and gives back exactly that", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  const pool = poolManifest("p1", {
    ...v4,
    cidr: "10.128.0.0/20",
    allocation: { minPrefixLength: 24, maxPrefixLength: 28 },
  });
  expect(await kubectl("create", pool)).toMatchObject({ status: 201 });
  const claim = { ...v4, prefixLength: 24, poolRef: { name: "p1" } };
  const created = await kubectl("create -o json", claimManifest("c1", claim));
  const { status } = JSON.parse(created.text) as {
    status: { boundAllocationRef: { name: string } };
  };
  expect(created.status).toBe(201);
  expect(status).toMatchObject({
    phase: "Bound",
    allocatedCIDR: "10.128.0.0/24",
    conditions: [
      { type: "Allocated", status: "True", reason: "AllocationSucceeded" },
      { type: "Ready", status: "True" },
    ],
  });
  const { name } = status.boundAllocationRef;
  const allocated = `get ipallocation ${name} -o jsonpath={.status.allocatedCIDR}`;
  expect(await kubectl(allocated)).toMatchObject({ status: 200, text: "10.128.0.0/24" });
  await kubectl("create", claimManifest("c2", claim));
  const other = await kubectl("get ipclaim c2 -o jsonpath={.status.allocatedCIDR}");
  expect(other.text).toBe("10.128.1.0/24");

  const before = await available(server.operator, "p1");
  expect(await kubectl("delete ipclaim c1")).toMatchObject({ exitCode: 0 });
  expect(await available(server.operator, "p1")).toBe(before + 256);
  expect(await kubectl("get ipclaim c1")).toMatchObject({ status: 404 });
  expect(await kubectl(`get ipallocation ${name}`)).toMatchObject({ status: 404 });
  expect(await kubectl("create", claimManifest("c3", claim))).toMatchObject({ status: 201 });
  expect(await kubectl("delete ipclaim c2 c3")).toMatchObject({ exitCode: 0 });
  expect(await kubectl("delete ippool p1")).toMatchObject({ exitCode: 0 });
  expect(server.left()).toEqual([]);
});

test("a full pool refuses with 507 until somebody leaves", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  await kubectl("create", poolManifest("small", { ...v4, cidr: "10.9.0.0/31" }));
  const claim = (name: string) =>
    claimManifest(name, { ...v4, prefixLength: 32, poolRef: { name: "small" } });
  expect(await kubectl("create", claim("a"))).toMatchObject({ status: 201 });
  expect(await kubectl("create", claim("b"))).toMatchObject({ status: 201 });
  const full = await kubectl("create", claim("c"));
  expect(full).toMatchObject({ status: 507, exitCode: 1 });
  expect(full.text).toContain("pool exhausted");
  await kubectl("delete ipclaim a");
  expect(await kubectl("create", claim("c"))).toMatchObject({ status: 201 });
  await kubectl("delete ipclaim b c");
  await kubectl("delete ippool small");
  expect(server.left()).toEqual([]);
});

test("claims that come at once get blocks of their own", async () => {
  await using server = await startPoolsServer();
  const { kubectl, send } = server.operator;
  await kubectl("create", poolManifest("wide", { ...v4, cidr: "10.64.0.0/16" }));
  const path = "namespaces/default/ipclaims";
  const answers = await Promise.all(
    Array.from({ length: 64 }, (_, index) =>
      send(
        "POST",
        path,
        claimManifest(`c${index}`, { prefixLength: 24, poolRef: { name: "wide" } }),
      ),
    ),
  );
  const blocks = answers.map(({ body }) =>
    parsePrefix((body as { status: { allocatedCIDR: string } }).status.allocatedCIDR),
  );
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([201]));
  const pairs = blocks.flatMap((one, index) => blocks.slice(0, index).map((other) => [one, other]));
  expect(pairs.filter(([one, other]) => !one || !other || overlaps(one, other))).toEqual([]);
  expect(await send("DELETE", path)).toMatchObject({ status: 200 });
  await kubectl("delete ippool wide");
  expect(server.left()).toEqual([]);
});

test("what cannot be right is refused by name", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  const refused = async (manifest: object, status: number, text: string) => {
    const answer = await kubectl("create", manifest);
    expect(answer).toMatchObject({ status, exitCode: 1 });
    expect(answer.text).toContain(text);
  };
  await refused(poolManifest("bad", v4), 422, "spec.cidr");
  await refused(poolManifest("bad", { ...v4, cidr: "10.0.0.0/99" }), 422, "invalid CIDR");
  await kubectl("create", poolManifest("p", { ...v4, cidr: "10.0.0.0/20" }));
  const claim = (prefixLength: number) =>
    claimManifest("c", { ...v4, prefixLength, poolRef: { name: "p" } });
  await refused(claim(16), 507, "pool exhausted");
  await refused(claim(0), 422, "prefixLength");
  const patch = async (spec: object) => {
    const { body, status } = await server.operator.send("PATCH", "ippools/p", { spec }, MERGE);
    return { status, message: (body as { message?: string }).message };
  };
  expect(await patch({ cidr: "10.1.0.0/20" })).toEqual({
    status: 422,
    message: expect.stringContaining("spec.cidr is immutable"),
  });
  expect(await patch({ ipFamily: "IPv6" })).toEqual({
    status: 422,
    message: expect.stringContaining("spec.ipFamily is immutable"),
  });
  expect(await patch({ allocation: { strategy: "BestFit" } })).toMatchObject({ status: 200 });
  const strategy = await kubectl("get ippool p -o jsonpath={.spec.allocation.strategy}");
  expect(strategy.text).toBe("BestFit");
  await kubectl("delete ippool p");
  expect(server.left()).toEqual([]);
});
const MERGE = { "Content-Type": "application/merge-patch+json" };

test("families do not mix", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  const six = { ipFamily: "IPv6" } as const;
  await kubectl("create", poolManifest("four", { ...v4, cidr: "10.0.0.0/24" }));
  await kubectl("create", poolManifest("six", { ...six, cidr: "2001:db8::/64" }));
  for (const [name, family] of [
    ["four", six],
    ["six", v4],
  ] as const) {
    const answer = await kubectl("create", claimManifest("c", { ...family, poolRef: { name } }));
    expect(answer.status).toBe(400);
    expect(answer.text).toMatch(/address family .* does not match/);
  }
  const right = claimManifest("c", { ...six, prefixLength: 128, poolRef: { name: "six" } });
  expect(await kubectl("create", right)).toMatchObject({ status: 201 });
  await kubectl("delete ipclaim c");
  await kubectl("delete ippool four six");
  expect(server.left()).toEqual([]);
});

test("single addresses: each of a block once, none left then, in both families", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  await kubectl("create", poolManifest("hosts", { ...v4, cidr: "10.0.0.8/29" }));
  await kubectl("create", poolManifest("hosts6", { ipFamily: "IPv6", cidr: "2001:db8::4/126" }));
  const claim = (name: string) =>
    claimManifest(name, { ...v4, prefixLength: 32, poolRef: { name: "hosts" } });
  const names = Array.from({ length: 8 }, (_, index) => `h${index}`);
  const made = await kubectl("create", listManifest(...names.map(claim)));
  expect(made).toMatchObject({ status: 201, exitCode: 0 });
  const { text } = await kubectl("get ipclaims -o jsonpath={.items[*].status.allocatedCIDR}");
  expect(text.split(" ").toSorted()).toEqual(
    ["10", "11", "12", "13", "14", "15", "8", "9"].map((last) => `10.0.0.${last}/32`),
  );
  expect(await available(server.operator, "hosts")).toBe(0);
  expect(await kubectl("create", claim("h8"))).toMatchObject({ status: 507 });
  const sixth = { ipFamily: "IPv6", prefixLength: 128, poolRef: { name: "hosts6" } } as const;
  await kubectl("create", claimManifest("six", sixth));
  const { text: address } = await kubectl("get ipclaim six -o jsonpath={.status.allocatedCIDR}");
  expect(address).toMatch(/^2001:db8::[4-7]\/128$/);
  await kubectl("delete ipclaims --all");
  await kubectl("delete ippools --all");
  expect(server.left()).toEqual([]);
});
