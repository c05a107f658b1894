// The MTU warning names the pods of an earlier network, and no VM.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { BridgeHolders } from "#core/ledger/holders.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { nodeReports } from "#broker/setup/node-reports.ts";
import { Health } from "#broker/telemetry/health.ts";
import { quietTelemetry } from "#test/kit/services-on.ts";

test("a pod that is recorded after the check is named by its address", async () => {
  const [health, holders, leases] = [
    new Health(),
    new BridgeHolders(() => undefined),
    [] as Lease[],
  ];
  const ledger = { holders, leases: () => leases.values() };
  const ports = ["pod", "vm"].map((name, index) => ({
    index,
    name,
    kind: "veth",
    up: true,
    mtu: 1450,
    alias: "",
    addresses: [],
  }));
  await nodeReports(health, quietTelemetry(Date.now), async () => undefined, ledger).otherMtu?.(
    ports,
    1500,
  );
  expect(health.warnings()).toEqual([]);
  const pod = ip("10.9.0.5");
  holders.add(pod, { ports: ["pod"], macs: [], isChecked: false });
  leases.push({
    ip: pod,
    pool: "node",
    state: "leased",
    owner: { kind: "found", evidence: "namespace" },
    sequence: 1,
    since: 0,
    routed: true,
  });
  expect(health.warnings()).toEqual([
    expect.stringContaining("another: the pod at 10.9.0.5 (1450);"),
  ]);
});
