// A node's growth where its broker knows no cluster.

import { expect, test } from "vitest";
import { nodeGrower } from "#broker/addresses/node-grower.ts";
import { ServedAddresses } from "#broker/addresses/served-addresses.ts";
import { Health } from "#broker/telemetry/health.ts";
import { ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type PoolFile, blankPool } from "#state/pool-file.ts";
import { newProvisioning, withProvisioning } from "#state/provisioning-journal.ts";
import { quietTelemetry } from "#test/kit/services-on.ts";

const never = () => expect.unreachable("nothing changes");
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

test("a node that is to grow says so when it knows no cluster", async () => {
  const growing = {
    ...newProvisioning("complete", "g", { instance: "1" }),
    growing: true,
  } as const;
  const health = new Health();
  const grower = await nodeGrower({
    warmAddresses: 6,
    admission: { onAll: never },
    addresses: new ServedAddresses(withProvisioning(pool, growing), () => []),
    owner: { read: never, change: never, changeFile: never, write: never, settle: never },
    ledger: new Ledger(),
    onCommit: () => undefined,
    membership: undefined,
    health,
    telemetry: quietTelemetry(),
  });
  expect(grower).toBeUndefined();
  expect(health.warnings()).toEqual([expect.stringContaining("--store")]);
});
