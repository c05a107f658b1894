// Pools within pools, and pools chosen by their labels.

import { expect, test } from "vitest";
import { containsPrefix, parsePrefix } from "#core/address/prefix.ts";
import { claimManifest, poolManifest } from "#test/kit/manifests.ts";
import { startPoolsServer } from "#test/kit/pools-server.ts";

const isWithin = (outer: string, inner: string): boolean => {
  const [one, other] = [parsePrefix(outer), parsePrefix(inner)];
  return one !== undefined && other !== undefined && containsPrefix(one, other);
};

test("a child pool is carved out of its parent when it is made, and goes before it", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  const cidrOf = async (what: string) =>
    (await kubectl(`get ${what} -o jsonpath={.status.allocatedCIDR}`)).text;
  const allocation = { minPrefixLength: 12, maxPrefixLength: 16 };
  await kubectl("create", poolManifest("env", { cidr: "10.32.0.0/11", allocation }));
  const child = { parentPoolRef: { name: "env" }, prefixLength: 12 };
  for (const name of ["region-1", "region-2"])
    expect(await kubectl("create", poolManifest(name, child))).toMatchObject({ status: 201 });
  const regions = [await cidrOf("ippool region-1"), await cidrOf("ippool region-2")];
  expect(regions.toSorted()).toEqual(["10.32.0.0/12", "10.48.0.0/12"]);
  const leaf = claimManifest("leaf", { prefixLength: 24, poolRef: { name: "region-1" } });
  expect(await kubectl("create", leaf)).toMatchObject({ status: 201 });
  expect(isWithin(regions[0] ?? "", await cidrOf("ipclaim leaf"))).toBe(true);

  const held = await kubectl("delete ippool region-1");
  expect(held).toMatchObject({ status: 409 });
  expect(held.text).toContain("active allocation");
  expect(await kubectl("delete ippool env")).toMatchObject({ status: 409 });
  expect(await kubectl("delete ipclaim leaf")).toMatchObject({ exitCode: 0 });
  for (const name of ["region-1", "region-2", "env"])
    expect(await kubectl(`delete ippool ${name}`)).toMatchObject({ exitCode: 0 });
  expect(server.left()).toEqual([]);
});

test("a claim finds its pool by labels, waits where none fits, and is bound as soon as one does", async () => {
  await using server = await startPoolsServer();
  const { kubectl } = server.operator;
  const labelled = [
    ["a", "10.1.0.0/16", { env: "consumer", region: "us-west" }],
    ["b", "10.2.0.0/16", { env: "consumer", region: "us-east" }],
    ["c", "10.3.0.0/16", { env: "internal", region: "us-east" }],
  ] as const;
  for (const [name, cidr, labels] of labelled)
    await kubectl("create", poolManifest(name, { cidr }, labels));
  const select = (name: string, matchLabels: Record<string, string>) =>
    claimManifest(name, { prefixLength: 24, poolSelector: { matchLabels } });
  await kubectl("create", select("east", { env: "consumer", region: "us-east" }));
  const allocation = await kubectl("get ipallocations -o jsonpath={.items[*].spec.poolRef.name}");
  expect(allocation.text).toBe("b");
  const row = await kubectl("get ipclaim east --no-headers");
  expect(row.text.split(/ +/).slice(0, 6)).toEqual([
    "east",
    "Bound",
    "10.2.0.0/24",
    "b",
    "IPv4",
    "/24",
  ]);

  expect(await kubectl("create", select("north", { region: "north" }))).toMatchObject({
    status: 201,
  });
  const reason = "get ipclaim north -o jsonpath={.status.phase}/{.status.conditions[0].reason}";
  expect((await kubectl(reason)).text).toBe("Pending/NoPoolMatch");
  await kubectl("create", poolManifest("n", { cidr: "10.4.0.0/16" }, { region: "north" }));
  const bound = "wait --for=jsonpath={.status.phase}=Bound ipclaim/north --timeout=30s";
  expect(await kubectl(bound)).toMatchObject({ exitCode: 0 });

  const both = await kubectl(
    "create",
    claimManifest("both", {
      prefixLength: 24,
      poolRef: { name: "a" },
      poolSelector: { matchLabels: { env: "consumer" } },
    }),
  );
  expect(both).toMatchObject({ status: 400 });
  expect(both.text).toContain("mutually exclusive");
  await kubectl("delete ipclaims --all");
  await kubectl("delete ippools --all");
  expect(server.left()).toEqual([]);
});
