// No spelling of a dry run changes an object.

import { expect, test } from "vitest";
import { startPoolsServer } from "#test/kit/pools-server.ts";

const pool = (name: string, cidr: string) => ({
  apiVersion: "ipam.cocoonstack.io/v1alpha1",
  kind: "IPPool",
  metadata: { name },
  spec: { cidr },
});

test("a misspelt dry run is refused, and dry_run=false acts", async () => {
  await using server = await startPoolsServer();
  const { send } = server.operator;
  await send("POST", "ippools", pool("old", "10.1.0.0/16"));
  const before = server.left();
  const fresh = pool("new", "10.2.0.0/16");
  for (const query of ["?dry_run=true", "?dry-run=All", "?dryrun=All", "?dryRun", "?dryRun=true"]) {
    expect((await send("POST", `ippools${query}`, fresh)).status, query).toBe(400);
    expect((await send("DELETE", `ippools/old${query}`)).status, query).toBe(400);
  }
  expect((await send("POST", "ippools", { ...fresh, dryRun: ["All"] })).status).toBe(400);
  expect((await send("DELETE", "ippools", { dry_run: true })).status).toBe(400);
  expect((await send("DELETE", "ippools/old", { dryRun: ["All"] })).status).toBe(200);
  expect((await send("POST", "ippools?dryRun=All", fresh)).status).toBe(201);
  expect(server.left()).toEqual(before);
  expect((await send("POST", "ippools?dry_run=false", fresh)).status).toBe(201);
  expect(server.left()).toHaveLength(before.length + 1);
});
