// Whole folders and exports through the real kubectl, and our own command beside it.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseManifests } from "#cli/pools/read-manifests.ts";
import { resources } from "#serve/http/resources.ts";
import { runHere } from "#test/cli/run-here.ts";
import { claimManifest, listManifest, poolManifest } from "#test/kit/manifests.ts";
import { startPoolsServer } from "#test/kit/pools-server.ts";
import { socketDoor } from "#test/kit/socket-door.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { BLOCKS, GET_BLOCKS, GET_VIPS, VIPS, writeHierarchy } from "./hierarchy-files.ts";

const READY =
  "wait --for=condition=Ready --all --timeout=100s ippools,ipclaims,ipallocations,proxyippools,proxyvips";
const claim = (name: string) =>
  claimManifest(name, { poolRef: { name: "main" }, prefixLength: 32 });
const OBJECTS = listManifest(
  poolManifest("main", { cidr: "10.0.0.0/24" }),
  ...["web", "db", "mail"].map(claim),
);

test.each([
  ["apply -f DIR/templates", [0, 1, 2, 3, 4, 5, 6, 7]],
  ["apply -f DIR/templates", [7, 5, 6, 4, 3, 2, 1, 0]],
  ["apply -f DIR/templates", [6, 2, 4, 5, 0, 1, 7, 3]],
  ["apply --server-side -f DIR/templates", [5, 3, 1, 7, 2, 0, 6, 4]],
  ["apply -k DIR", [0, 1, 2, 3, 4, 5, 6, 7]],
])(
  "kubectl %s installs a hierarchy in the order %j, and delete removes it",
  async (command, order) => {
    await using server = await startPoolsServer();
    await using folder = await temporaryFolder();
    const { kubectl } = server.operator;
    await writeHierarchy(folder.path, order);
    const apply = command.replace("DIR", folder.path);
    for (const line of [apply, READY, apply])
      expect(await kubectl(line)).toMatchObject({ exitCode: 0 });
    expect((await kubectl(GET_BLOCKS)).text).toBe(BLOCKS);
    expect((await kubectl(GET_VIPS)).text).toBe(VIPS);
    expect(await kubectl(apply.replace(/apply( --server-side)?/, "delete"))).toMatchObject({
      exitCode: 0,
    });
    expect(server.left()).toEqual([]);
  },
);

test.each([
  [true, [0]],
  // The second pass creates the rest. As in Kubernetes, it refuses the existing root for its old uid.
  [false, [1, 1]],
])(
  "exported children before their parent keep their blocks (waitForPool: %s)",
  async (waitForPool, exitCodes) => {
    await using source = await startPoolsServer();
    await using target = await startPoolsServer();
    const child = { parentPoolRef: { name: "root" }, prefixLength: 24, waitForPool };
    await source.operator.kubectl(
      "apply",
      listManifest(
        poolManifest("root", { cidr: "10.0.0.0/16" }),
        poolManifest("b", child),
        poolManifest("a", child),
        ...["web", "db"].map((name) =>
          claimManifest(name, { poolRef: { name: "a" }, prefixLength: 28, waitForPool }),
        ),
      ),
    );
    const { text } = await source.operator.kubectl("get ippools,ipclaims -A -o json");
    const { kubectl } = target.operator;
    for (const exitCode of exitCodes)
      expect(await kubectl("apply", JSON.parse(text))).toMatchObject({ exitCode });
    await kubectl(READY);
    expect((await kubectl(GET_BLOCKS)).text).toBe(
      "10.0.1.16/28 10.0.1.0/28 10.0.1.0/24 10.0.0.0/24 10.0.0.0/16",
    );
  },
);

test("cocoon-net delete says whether a finalizer keeps the pool", async () => {
  await using server = await startPoolsServer();
  await using door = await socketDoor(server.operator.url);
  await using folder = await temporaryFolder();
  await writeHierarchy(folder.path);
  const cocoon = async (line: string) =>
    (await runHere([...line.split(" "), "--server", door.path])).out;
  await cocoon(`apply -f ${folder.path}/templates`);
  expect(await cocoon("delete ippool c-root --dry-run")).toContain("marked for deletion");
  expect(await cocoon(`delete -f ${folder.path}/templates`)).toContain("ippool/c-root deleted");
  expect(server.left()).toEqual([]);
});

test.each(["apply", "apply --server-side", "create"])(
  "an export keeps its addresses with kubectl %s",
  async (command) => {
    await using source = await startPoolsServer();
    await using target = await startPoolsServer();
    await source.operator.kubectl("apply", OBJECTS);
    const { text } = await source.operator.kubectl("get ippools,ipclaims -A -o json");
    expect(await target.operator.kubectl(command, JSON.parse(text))).toMatchObject({ exitCode: 0 });
    expect((await target.operator.kubectl(GET_BLOCKS)).text).toBe(
      "10.0.0.1/32 10.0.0.2/32 10.0.0.0/32 10.0.0.0/24",
    );
  },
);

test("kubectl explains every kind recursively, and does not recommend force for an overlap", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  for (const { plural } of resources)
    expect(await kubectl(`explain ${plural} --recursive`)).toMatchObject({
      exitCode: 0,
      text: expect.stringContaining("observedGeneration"),
    });
  await kubectl("apply", OBJECTS);
  const { text } = await kubectl(
    "apply --server-side",
    poolManifest("two", { cidr: "10.0.0.0/25" }),
  );
  expect(text).toContain("overlaps");
  expect(text).not.toContain("force-conflicts");
});

test("cocoon-net reads the same values from YAML as kubectl", async () => {
  await using server = await startPoolsServer();
  await using folder = await temporaryFolder();
  const path = join(folder.path, "vip.yaml");
  const yaml = `apiVersion: novaedge.io/v1alpha1\nkind: ProxyVIP\nmetadata: { name: e1 }\nspec:
  values: [yes, No, on, OFF, y, "yes", 010, 08, 0x1f, 1_000, 1e3, e1, 12:30, 2030-03-04, 2030-03-04T10:00:00+05:30, ~]
  base: &base { a: 1, b: 2 }
  merged: { <<: *base, b: 3 }\n`;
  await writeFile(path, yaml);
  const { text } = await server.operator.kubectl(`create --dry-run=client -o json -f ${path}`);
  expect(parseManifests(yaml, path)[0]?.object).toEqual(JSON.parse(text));
});

test("cocoon-net lists have kubectl's columns and rows", async () => {
  await using server = await startPoolsServer();
  await using door = await socketDoor(server.operator.url);
  await server.operator.kubectl("apply", OBJECTS);
  const cells = (text: string) =>
    text
      .trim()
      .split(/\s+/)
      .filter((word) => !/^(\d+m?\d*s|-|<none>)$/.test(word));
  for (const line of [
    "get ippools -o wide",
    "get ipclaims",
    "get ipclaims -A",
    "get ipallocation",
  ]) {
    const ours = await runHere([...line.split(" "), "--server", door.path]);
    expect(cells(ours.out)).toEqual(cells((await server.operator.kubectl(line)).text));
  }
});
