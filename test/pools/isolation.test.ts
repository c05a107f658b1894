// Who may take space from a pool, and what a tenant can learn about other projects.

import { expect, test } from "vitest";
import { startPoolsServer } from "#test/kit/pools-server.ts";
import { WAIT, childOf, consumersOf, requestsOf } from "./requests.ts";

const SHARED = { visibility: "shared", allowedProjects: ["alpha", "secret-team"] };

test.each([...consumersOf("main"), ["vip", { address: "10.0.0.1" }] as const])(
  "only operators take from a platform pool: %s %j",
  async (kind, spec) => {
    await using server = await startPoolsServer();
    const operator = requestsOf(server.operator);
    const user = requestsOf(await server.as({ takesAs: "" }));
    await operator.create("pool", "main", { cidr: "10.0.0.0/24", visibility: "platform" });
    expect(await user.create(kind, "a", spec)).toMatchObject({ status: 403 });
    expect(await user.patch("pool", "main", { spec: { visibility: "consumer" } })).toMatchObject({
      status: 403,
    });
    expect(await operator.create(kind, "a", spec)).toMatchObject({ status: 201 });
  },
);

test.each(consumersOf("main"))(
  "a waiting %s gains no rights, and a hidden pool looks like a missing one",
  async (kind, spec) => {
    await using server = await startPoolsServer();
    const operator = requestsOf(server.operator);
    const user = requestsOf(await server.as({ takesAs: "" }));
    const alpha = requestsOf(await server.tenant("alpha"));
    const refused = await alpha.create(kind, "a", spec);
    const waiting = await alpha.create(kind, "a", { ...spec, ...WAIT });
    await user.create(kind, "b", { ...spec, ...WAIT });
    await operator.create("pool", "main", { cidr: "10.0.0.0/24", visibility: "platform" });
    await expect.poll(() => user.state(kind, "b")).toBe("PoolUnsuitable");
    expect((await alpha.get(kind, "a")).body).toEqual(waiting.body);
    expect(await alpha.get("pool", "main")).toMatchObject({ status: 404 });
    await alpha.remove(kind, "a");
    expect((await alpha.create(kind, "a", spec)).body).toEqual(refused.body);
    await alpha.create(kind, "a", { ...spec, ...WAIT });
    await operator.patch("pool", "main", { spec: SHARED });
    await expect.poll(() => alpha.state(kind, "a")).toContain("10.0.0.");
  },
);

test("a shared pool shows other tenants only the allowed fields", async () => {
  await using server = await startPoolsServer();
  const { create } = requestsOf(server.operator);
  await create("pool", "secret-root", { cidr: "10.0.0.0/16" });
  await create(
    "pool",
    "common",
    { ...childOf("secret-root"), ...SHARED },
    {
      annotations: { "secret-key": "secret-team" },
      finalizers: ["example.com/secret"],
      ownerReferences: [{ apiVersion: "v1", kind: "Namespace", name: "secret-team", uid: "1" }],
    },
  );
  const { send } = await server.tenant("alpha");
  for (const path of ["ippools", "ippools/common", "ippools/common/status"])
    for (const form of ["", ";as=Table", ";as=PartialObjectMetadata"]) {
      const { body } = await send("GET", path, undefined, {
        Accept: `application/json${form};g=meta.k8s.io;v=v1`,
      });
      expect(JSON.stringify(body)).toContain("common");
      expect(JSON.stringify(body)).not.toContain("secret");
    }
  expect(
    (await send("GET", "ippools?fieldSelector=spec.parentPoolRef.name=secret-root")).body,
  ).toMatchObject({ items: [] });
});

test("a forwarded apply creates nothing if the right to create cannot be checked", async () => {
  await using server = await startPoolsServer();
  const { apply, create } = requestsOf(await server.as({ forwarded: { extra: {} } }));
  const spec = { cidr: "10.0.0.0/24" };
  expect((await apply("pool", "main", { spec })).body).toMatchObject({
    code: 403,
    message: expect.stringContaining("--kubernetes-api"),
  });
  expect(await create("pool", "main", spec)).toMatchObject({ status: 201 });
  expect(await apply("pool", "main", { spec })).toMatchObject({ status: 200 });
});
