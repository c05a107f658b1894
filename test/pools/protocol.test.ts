// What clients other than kubectl rely on: forms, pages, preconditions, repeated requests.

import { expect, test } from "vitest";
import { claimManifest, poolManifest } from "#test/kit/manifests.ts";
import { type Client, startPoolsServer } from "#test/kit/pools-server.ts";

const CLAIMS = "namespaces/default/ipclaims";
const claim = (name: string) =>
  claimManifest(name, { prefixLength: 28, poolRef: { name: "main" } });
const main = poolManifest("main", { cidr: "10.0.0.0/16" });

interface Answered {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly continue?: string;
    readonly labels?: object;
  };
  readonly items: readonly { readonly metadata: { readonly name: string } }[];
}
const bodyOf = async (answer: ReturnType<Client["send"]>) => (await answer).body as Answered;

test("discovery in one answer or group by group, each with the same resources", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  const type = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
  const all = await send("GET", "/apis", undefined, { Accept: `${type},application/json` });
  expect(all.headers.get("content-type")).toBe(type);
  const { items } = all.body as {
    items: { metadata: { name: string }; versions: { resources: { resource: string }[] }[] }[];
  };
  for (const { metadata, versions } of items) {
    const { body } = await send("GET", `/apis/${metadata.name}/v1alpha1`);
    const { resources } = body as { resources: { name: string }[] };
    const names = resources.map(({ name }) => name).filter((name) => !name.includes("/"));
    expect(versions[0]?.resources.map(({ resource }) => resource)).toEqual(names);
  }
  expect(await send("GET", "/apis")).toMatchObject({ body: { kind: "APIGroupList" } });
  expect(await send("GET", "/apis/apps/v1/deployments")).toMatchObject({ status: 404 });
  expect(await send("GET", "/version")).toMatchObject({ body: { major: "1" } });
  const protobuf = { Accept: "application/vnd.kubernetes.protobuf" };
  expect(await send("GET", "ippools", undefined, protobuf)).toMatchObject({ status: 406 });
});

test("a list comes in pages: nothing twice, nothing left out, whatever changes meanwhile", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  const beta = await server.tenant("beta");
  await send("POST", "ippools", main);
  for (const name of ["a", "b", "c", "d", "e"]) await send("POST", CLAIMS, claim(name));
  const first = await bodyOf(send("GET", "ipclaims?limit=2"));
  await send("DELETE", `${CLAIMS}/b`);
  const token = first.metadata.continue ?? "";
  const second = await bodyOf(send("GET", `ipclaims?limit=2&continue=${token}`));
  const third = await bodyOf(send("GET", `ipclaims?continue=${second.metadata.continue}`));
  const names = [first, second, third].map(({ items }) =>
    items.map(({ metadata }) => metadata.name),
  );
  expect(names).toEqual([["a", "b"], ["c", "d"], ["e"]]);
  expect(third.metadata).toEqual({ resourceVersion: first.metadata.resourceVersion });
  expect(await bodyOf(beta.send("GET", `ipclaims?continue=${token}`))).toMatchObject({ items: [] });
  for (const wrong of ["x", token.slice(3), Buffer.from('["ippools"]').toString("base64url")])
    expect(await send("GET", `ipclaims?continue=${wrong}`)).toMatchObject({ status: 400 });
  expect(await send("GET", `ippools?continue=${token}`)).toMatchObject({ status: 400 });
});

test("whoever names a version or a uid changes that object, and no other", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  const { metadata } = await bodyOf(send("POST", "ippools", main));
  const merge = { "Content-Type": "application/merge-patch+json" };
  const label = (resourceVersion: string | undefined, on: string) =>
    send("PATCH", "ippools/main", { metadata: { resourceVersion, labels: { on } } }, merge);
  expect(await label(metadata.resourceVersion, "1")).toMatchObject({ status: 200 });
  expect(await label(metadata.resourceVersion, "2")).toMatchObject({
    status: 409,
    body: { reason: "Conflict" },
  });
  const writes = Array.from({ length: 8 }, (_, index) => label(undefined, `many-${index}`));
  expect(new Set((await Promise.all(writes)).map(({ status }) => status))).toEqual(new Set([200]));
  const each = Array.from({ length: 8 }, (_, index) => `own-${index}`);
  const labels = each.map((own) =>
    send("PATCH", "ippools/main", { metadata: { labels: { [own]: "x" } } }, merge),
  );
  const claims = each.map((own) => send("POST", CLAIMS, claim(own)));
  for (const { status } of await Promise.all([...labels, ...claims]))
    expect(status).toBeLessThan(300);
  expect(Object.keys((await bodyOf(send("GET", "ippools/main"))).metadata.labels ?? {})).toEqual(
    expect.arrayContaining(each),
  );
  await send("DELETE", CLAIMS);
  const remove = (preconditions: object) => send("DELETE", "ippools/main", { preconditions });
  expect(await remove({ uid: "another" })).toMatchObject({ status: 409 });
  expect(await remove({ resourceVersion: metadata.resourceVersion })).toMatchObject({
    status: 409,
  });
  expect(await remove({ uid: metadata.uid })).toMatchObject({
    status: 200,
    body: { kind: "Status", status: "Success", details: { uid: metadata.uid } },
  });
});

test("a create that is repeated with its id has the same answer, also when the server ends the name", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  await send("POST", "ippools", main);
  const generated = { ...claim("x"), metadata: { generateName: "vm-" } };
  const create = async (id: string) => {
    const { status, body } = await send("POST", CLAIMS, generated, { "X-Request-Id": id });
    expect(status).toBe(201);
    return (body as Answered).metadata.name;
  };
  const name = await create("one");
  expect(name).toMatch(/^vm-[a-z0-9]{5}$/);
  expect(await create("one")).toBe(name);
  expect(await create("two")).not.toBe(name);
  expect(await bodyOf(send("GET", "ipclaims"))).toMatchObject({ items: { length: 2 } });
});

test("of many who apply the same new object one makes it, and the others find it as they want it", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  const type = { "Content-Type": "application/apply-patch+yaml" };
  const apply = (index: number) => send("PATCH", `ippools/main?fieldManager=m${index}`, main, type);
  const answers = await Promise.all(Array.from({ length: 8 }, (_, index) => apply(index)));
  const statuses = answers.map(({ status }) => status).toSorted((one, other) => one - other);
  expect(statuses).toEqual([200, 200, 200, 200, 200, 200, 200, 201]);
});

test("what is selected is deleted at once, and the rest stays", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  await send("POST", "ippools", main);
  for (const name of ["a", "b", "c"])
    await send("POST", CLAIMS, {
      ...claim(name),
      metadata: { name, labels: { old: `${name < "c"}` } },
    });
  expect(await send("DELETE", `${CLAIMS}?labelSelector=old=true`)).toMatchObject({ status: 200 });
  expect(server.left()).toMatchObject({ length: 3 });
  const metadata = { Accept: "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1" };
  const rest = await bodyOf(send("GET", "ipclaims", undefined, metadata));
  expect(rest).toMatchObject({
    kind: "PartialObjectMetadataList",
    items: [{ metadata: { name: "c" } }],
  });
  expect(rest.items[0]).not.toHaveProperty("spec");
});

test("bodies that are too large, of another sort, or wrong in themselves are refused by their codes", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  const post = (body: string, type = "application/json") =>
    send("POST", "ippools", body, { "Content-Type": type });
  expect(await post(`{"a":"${"x".repeat(300_000)}"}`)).toMatchObject({ status: 413 });
  const annotations = { a: "x".repeat(32_000), b: "x".repeat(32_000) };
  const large = { ...main, metadata: { name: "large", annotations } };
  expect(await send("POST", "ippools", large)).toMatchObject({ status: 422 });
  expect(await post("k8s\0", "application/vnd.kubernetes.protobuf")).toMatchObject({ status: 415 });
  expect(await post('{"spec":')).toMatchObject({ status: 400 });
  const twice = '{"metadata":{"name":"p"},"spec":{"cidr":"10.0.0.0/24","cidr":"10.1.0.0/24"}}';
  expect(await send("POST", "ippools?fieldValidation=Strict", twice)).toMatchObject({
    status: 400,
    body: { message: expect.stringContaining('duplicate field "spec.cidr"') },
  });
  const yaml = "metadata: {name: p}\nspec: {cidr: 10.0.0.0/24}\n";
  expect(await post(yaml, "application/yaml")).toMatchObject({ status: 201 });
  const bomb = "a: &a [x,x]\nb: &b [*a,*a]\nc: [*b,*b]\n";
  expect(await post(bomb, "application/yaml")).toMatchObject({ status: 400 });
  expect(await send("POST", "ippools/p")).toMatchObject({ status: 405 });
});

test("a write to a status, and a VIP whose projectRef is no name, are refused with the reason", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  const path = "/apis/novaedge.io/v1alpha1/proxyvips";
  expect((await send("PUT", `${path}/shop/status`, {})).body).toMatchObject({
    code: 405,
    message: expect.stringContaining("status of proxyvips is read-only"),
  });
  const spec = { poolRef: { name: "main", projectRef: { toString: 1 } } };
  expect((await send("POST", path, { metadata: { name: "shop" }, spec })).body).toMatchObject({
    code: 422,
    message: expect.stringContaining("projectRef must be a name"),
  });
});
