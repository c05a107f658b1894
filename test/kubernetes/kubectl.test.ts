// What people do with kubectl, by the real one: every way to write an object, to look at it, and to wait for it.

import { expect, test } from "vitest";
import { claimManifest, listManifest, poolManifest } from "#test/kit/manifests.ts";
import { startPoolsServer } from "#test/kit/pools-server.ts";

const pool = (env: string) => poolManifest("main", { cidr: "10.0.0.0/20" }, { env });
const claim = claimManifest("c1", { prefixLength: 28, poolRef: { name: "main" } });

test("apply, by the client and by the server, changes what differs and nothing else", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  const says = async (command: string, manifest: object, text: string) => {
    expect((await kubectl(command, manifest)).text).toContain(text);
  };
  const version = async () =>
    (await kubectl("get ippool main -o jsonpath={.metadata.resourceVersion}")).text;
  await says("apply", pool("prod"), "main created");
  const first = await version();
  await says("apply", pool("prod"), "main unchanged");
  const { body } = await server.operator.send("GET", "ippools/main");
  expect(await server.operator.send("PUT", "ippools/main", body)).toMatchObject({ status: 200 });
  expect(await version()).toBe(first);
  await says("apply --server-side", pool("prod"), "main serverside-applied");
  const applied = await version();
  await says("apply --server-side", pool("prod"), "main serverside-applied");
  expect(await version()).toBe(applied);
  expect(await kubectl("diff", pool("prod"))).toMatchObject({ exitCode: 0 });
  await says("diff", pool("dev"), "+    env: dev");
  await says(
    "apply --server-side --field-manager=eve",
    pool("dev"),
    "Apply failed with 1 conflict",
  );
  await says("apply --server-side --field-manager=eve --force-conflicts", pool("dev"), "applied");
  expect((await kubectl("get ippools -l env=dev -o name")).text).toContain("main");
  await kubectl("delete ippool main");
  expect(server.left()).toEqual([]);
});

test("labels, annotations and patches, each sort with its answer", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  await kubectl("create", listManifest(pool("prod"), claim));
  expect(await kubectl("label ippool main tier=one")).toMatchObject({ status: 200 });
  expect(await kubectl("annotate ipclaim c1 note=x")).toMatchObject({ status: 200 });
  const patches = [
    ["merge", '{"metadata":{"labels":{"tier":"two"}}}', 200],
    ["json", '[{"op":"test","path":"/metadata/labels/tier","value":"two"}]', 200],
    ["json", '[{"op":"test","path":"/metadata/labels/tier","value":"one"}]', 422],
    ["strategic", "{}", 415],
  ] as const;
  for (const [type, patch, status] of patches)
    expect(await kubectl(`patch ippool main --type=${type} -p ${patch}`)).toMatchObject({ status });
  const labels = await kubectl("get ippool main -o jsonpath={.metadata.labels}");
  expect(JSON.parse(labels.text)).toEqual({ env: "prod", tier: "two" });
  await kubectl("delete ipclaim c1");
  await kubectl("delete ippool main");
  expect(server.left()).toEqual([]);
});

test("on trial everything is decided and nothing stored; unknown fields are refused, told or passed over", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  await kubectl("create", pool("prod"));
  const cidr = "-o jsonpath={.status.allocatedCIDR}";
  const tried = await kubectl(`create --dry-run=server ${cidr}`, claim);
  expect(tried).toMatchObject({ status: 201, text: "10.0.0.0/28" });
  expect(await kubectl("get ipclaim c1")).toMatchObject({ status: 404 });
  expect(await kubectl("delete --dry-run=server ippool main")).toMatchObject({ exitCode: 0 });
  const spec = { cidr: "10.1.0.0/20", colour: "red" };
  const odd = poolManifest("odd", spec);
  const strict = await kubectl("create", odd);
  expect(strict).toMatchObject({ status: 400 });
  expect(strict.text).toContain('strict decoding error: unknown field "spec.colour"');
  const warned = await kubectl("create --validate=warn", odd);
  expect(warned).toMatchObject({ status: 201 });
  expect(warned.text).toContain('Warning: unknown field "spec.colour"');
  await kubectl("delete ippools main odd");
  expect(server.left()).toEqual([]);
});

test("tables, selectors and explanations", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  await kubectl("create", listManifest(pool("prod"), claim));
  const headings = async (what: string) =>
    (await kubectl(`get ${what}`)).text.split("\n")[0]?.split(/\s{2,}/);
  expect(await headings("ippools")).toEqual([
    "NAME",
    "CIDR",
    "PHASE",
    "FAMILY",
    "LARGEST FREE",
    "UTIL%",
    "AGE",
  ]);
  expect(await headings("cclaim")).toEqual([
    "NAME",
    "PHASE",
    "CIDR",
    "POOL",
    "FAMILY",
    "LENGTH",
    "AGE",
  ]);
  expect((await kubectl("get ipam -A -o name")).text.split("\n")).toHaveLength(3);
  const claims = "get ipclaims --no-headers --field-selector";
  expect((await kubectl(`${claims} spec.poolRef.name=main`)).text).toMatch(/^c1 +Bound +10\.0/);
  expect((await kubectl(`${claims} spec.poolRef.name=other`)).text).toContain("No resources found");
  expect(await kubectl(`${claims} spec.colour=red`)).toMatchObject({ status: 400 });
  expect((await kubectl("explain ippool.spec.allocation.strategy")).text).toContain("BestFit");
  expect((await kubectl("describe ipclaim c1")).text).toMatch(/Allocated CIDR: +10\.0\.0\.0\/28/i);
  await kubectl("delete ipclaim c1");
  await kubectl("delete ippool main");
  expect(server.left()).toEqual([]);
});

test("VIP pools in the words of their users", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  const group = { apiVersion: "novaedge.io/v1alpha1" };
  const vips = {
    ...group,
    kind: "ProxyIPPool",
    metadata: { name: "vips" },
    spec: { cidrs: ["10.200.0.0/28"], autoAssign: true },
  };
  const spec = { mode: "L2ARP", addressFamily: "ipv4", ports: [443], poolRef: { name: "vips" } };
  const vip = { ...group, kind: "ProxyVIP", metadata: { name: "web" }, spec };
  expect(await kubectl("apply", listManifest(vips, vip))).toMatchObject({ exitCode: 0 });
  const [head, row] = (await kubectl("get proxyippools")).text.split("\n");
  expect(head?.split(/\s+/)).toEqual(["NAME", "ALLOCATED", "AVAILABLE", "AUTO-ASSIGN", "AGE"]);
  expect(row?.split(/\s+/).slice(0, 4)).toEqual(["vips", "1", "13", "true"]);
  const { text } = await kubectl("get proxyvip web -o json");
  expect(JSON.parse(text)).toMatchObject({
    spec,
    status: {
      allocatedAddress: "10.200.0.1/32",
      conditions: [
        { type: "Bound", status: "True", reason: "AddressAllocated" },
        { type: "Ready", status: "True" },
      ],
    },
  });
  const allocations = await kubectl(
    "get proxyippool vips -o jsonpath={.status.allocations[*].vipRef}",
  );
  expect(allocations.text).toBe("web");
  expect(await kubectl("delete proxyippool vips")).toMatchObject({ status: 409 });
  await kubectl("delete proxyvip web");
  await kubectl("delete proxyippool vips");
  expect(server.left()).toEqual([]);
});
