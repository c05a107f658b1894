// Tenants: what is another's does not exist, what is shared can be used, and nobody known is nobody trusted.

import { expect, test } from "vitest";
import type { PoolSpec } from "#core/ipam/objects.ts";
import { claimManifest, poolManifest } from "#test/kit/manifests.ts";
import { startPoolsServer } from "#test/kit/pools-server.ts";

const from = (name: string, prefixLength = 28) =>
  claimManifest("c", { prefixLength, poolRef: { name } });
const ALPHA = { cidr: "10.100.0.0/20" };
const BETA = { cidr: "10.101.0.0/20" };
const SHARED: PoolSpec = {
  cidr: "172.20.0.0/20",
  visibility: "shared",
  allowedProjects: ["alpha", "beta"],
};

test("a project's pools do not exist for another one, nor for somebody without a project", async () => {
  await using server = await startPoolsServer();
  const [alpha, beta] = [await server.tenant("alpha"), await server.tenant("beta")];
  const stranger = await server.as({ role: "reader", project: ":none" });
  await alpha.kubectl("create", poolManifest("alphas", ALPHA));
  await beta.kubectl("create", poolManifest("betas", BETA));
  for (const [client, own, other] of [
    [alpha, "alphas", "betas"],
    [beta, "betas", "alphas"],
  ] as const) {
    expect(await client.kubectl(`get ippool ${own}`)).toMatchObject({ status: 200 });
    expect(await client.kubectl(`get ippool ${other}`)).toMatchObject({ status: 404 });
    expect(await client.kubectl(`delete ippool ${other}`)).toMatchObject({ status: 404 });
    expect(await stranger.kubectl(`get ippool ${own}`)).toMatchObject({ status: 404 });
    expect((await client.kubectl("get ippools -o name")).text).toBe(
      `ippool.ipam.cocoonstack.io/${own}`,
    );
    expect(await client.send("GET", `/projects/other${OWN}ippools`)).toMatchObject({ status: 404 });
    // One text, whether there is such a pool or not.
    const refused = await client.kubectl("create", from(other));
    const unknown = await client.kubectl("create", from("nowhere"));
    expect(refused).toMatchObject({ status: 403 });
    expect(unknown.text).toBe(refused.text.replaceAll(other, "nowhere"));
  }
  expect((await stranger.kubectl("get ippools -o name")).text).toBe("");
  expect(await stranger.kubectl("create", poolManifest("x", ALPHA))).toMatchObject({ status: 403 });
  await alpha.kubectl("delete ippool alphas");
  await beta.kubectl("delete ippool betas");
  expect(server.left()).toEqual([]);
});
const textOf = async ({ url }: { readonly url: string }, path: string): Promise<string> =>
  (await fetch(url + OWN + path)).text();
const OWN = "/apis/ipam.cocoonstack.io/v1alpha1/";

test("a shared pool gives to those who may use it, each sees his claims alone, and it has everything back in the end", async () => {
  await using server = await startPoolsServer();
  const [alpha, beta] = [await server.tenant("alpha"), await server.tenant("beta")];
  const gamma = await server.tenant("gamma");
  await server.operator.kubectl("create", poolManifest("common", SHARED));
  await alpha.kubectl("create", poolManifest("private", ALPHA));
  const free = "get ippool common -o jsonpath={.status.capacity.available}";
  const before = await server.operator.kubectl(free);
  const path = "namespaces/default/ipclaims";
  const make = (client: typeof alpha, name: string) =>
    client.send(
      "POST",
      path,
      claimManifest(name, { prefixLength: 28, poolRef: { name: "common" } }),
    );
  const made = await Promise.all([
    make(alpha, "one"),
    make(beta, "one"),
    make(alpha, "two"),
    make(beta, "two"),
  ]);
  expect(made.map(({ status }) => status)).toEqual([201, 201, 201, 201]);
  const given = made.map(({ body }) => (body as { status: { allocatedCIDR: string } }).status);
  expect(new Set(given.map(({ allocatedCIDR }) => allocatedCIDR)).size).toBe(4);
  expect((await beta.kubectl("get ipclaims -o name")).text.split("\n")).toHaveLength(2);
  // Who else may use it is told to nobody but operators.
  for (const list of ["ippools", "ippools/common", "ippools?watch=1&timeoutSeconds=1"])
    expect(await textOf(beta, list)).not.toMatch(/"alpha"|"allowedProjects"/);
  expect(await textOf(server.operator, "ippools")).toContain('"allowedProjects":["alpha","beta"]');
  expect(await beta.kubectl("create", from("private"))).toMatchObject({ status: 403 });
  expect(await gamma.kubectl("create", from("common"))).toMatchObject({ status: 403 });
  expect(await beta.kubectl("delete ippool common")).toMatchObject({ status: 403 });
  const grab = { ...SHARED, cidr: "10.0.0.0/8", allowedProjects: ["*"] };
  expect(await beta.kubectl("create", poolManifest("grab", grab))).toMatchObject({ status: 403 });
  await alpha.kubectl("delete ipclaims --all");
  await beta.kubectl("delete ipclaims --all");
  expect((await server.operator.kubectl(free)).text).toBe(before.text);
  await alpha.kubectl("delete ippool private");
  await server.operator.kubectl("delete ippool common");
  expect(server.left()).toEqual([]);
});

test("an operator sees all projects, and names one where a name is in several", async () => {
  await using server = await startPoolsServer();
  const { operator } = server;
  const alpha = await server.tenant("alpha");
  await operator.kubectl("create", poolManifest("main", BETA));
  await alpha.kubectl("create", poolManifest("main", ALPHA));
  const ambiguous = await operator.kubectl("get ippool main");
  expect(ambiguous).toMatchObject({ status: 409 });
  expect(ambiguous.text).toContain("/projects/NAME");
  const cidrIn = async (project: string) => {
    const { body } = await operator.send("GET", `/projects/${project}${OWN}ippools/main`);
    return (body as { spec: object }).spec;
  };
  expect(await cidrIn("-")).toMatchObject(BETA);
  expect(await cidrIn("alpha")).toMatchObject({ ...ALPHA, project: "alpha" });
  for (const project of ["-", "alpha"])
    expect(await operator.send("DELETE", `/projects/${project}${OWN}ippools/main`)).toMatchObject({
      status: 200,
    });
  expect(server.left()).toEqual([]);
});
