// A node's growth beside its broker, which may be slow to follow, stop, or know no cluster.

import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeGrower } from "#broker/cluster/node-grower.ts";
import { poolRecord } from "#broker/cluster/pool-record.ts";
import { poolOf } from "#broker/setup/node-pool.ts";
import { Health } from "#broker/telemetry/health.ts";
import { ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { Space } from "#core/space/space.ts";
import { openBlocks } from "#core/holdings/changes.ts";
import { type PoolFile, blankPool, readPoolFile, writePoolFile } from "#state/pool-file.ts";
import { newProvisioning, withProvisioning } from "#state/provisioning-journal.ts";
import { subnetOf } from "#state/pool-holdings.ts";
import { quietTelemetry } from "#test/kit/services-on.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const pool: PoolFile = {
  ...blankPool,
  platform: "gke",
  nodeName: "one",
  subnet: "10.9.0.0/28",
  gateway: ip("10.9.0.1"),
  dnsServers: [],
  dropInternalAccess: false,
  dropCIDRs: [],
  updatedAt: "",
};

test("a broker that stops does not wait until a block is given away", async () => {
  await using folder = await temporaryFolder();
  const poolFile = join(folder.path, "pool.json");
  await writePoolFile(poolFile, pool);
  const given = { pool: poolOf(pool), space: new Space() };
  const stop = new AbortController();
  const paths = { poolFile, provisioningLockPath: join(folder.path, "lock") };
  const block = { subnet: "10.9.7.0/28", gateway: ip("10.9.7.1") };
  const edited = poolRecord(paths, given, stop.signal).edit((held) =>
    openBlocks(held, [subnetOf(block)]),
  );
  stop.abort(new Error("stopped"));
  await expect(edited).rejects.toThrow("stopped");
  expect(await readPoolFile(poolFile)).toMatchObject({ blocks: [block] });
});

test("a node that is to grow says so when it knows no cluster", () => {
  const growing = {
    ...newProvisioning("complete", "g", { instance: "1" }),
    growing: true,
  } as const;
  const health = new Health();
  const grower = nodeGrower(
    {
      config: { poolFile: "", provisioningLockPath: "", warmAddresses: 6 },
      served: { recorded: withProvisioning(pool, growing) },
      pool: poolOf(pool),
      services: { ledger: new Ledger(), onCommit: () => undefined },
      health,
      telemetry: quietTelemetry(),
    },
    undefined,
  );
  expect(grower).toBeUndefined();
  expect(health.warnings()).toEqual([expect.stringContaining("--store")]);
});
