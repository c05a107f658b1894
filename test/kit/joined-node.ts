// Node `one` with its real part in a cluster, and without a bridge. Its tasks do not run yet.

import { expect } from "vitest";
import { ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import type { Platform } from "#core/platforms.ts";
import { joinCluster } from "#broker/start/member.ts";
import { Health } from "#broker/telemetry/health.ts";
import { createAdmission } from "#broker/addresses/admission.ts";
import { loadConfig } from "#config/load.ts";
import { systemClock } from "#service/system-clock.ts";
import { blankPool } from "#state/pool-file.ts";
import { BOOT } from "#test/core/lease-fixtures.ts";
import { usualPolicies } from "./usual-policies.ts";
import { leasingOn } from "./leasing-on.ts";
import { ownedAddresses } from "./owned-addresses.ts";
import { quietTelemetry } from "./services-on.ts";

const never = () => expect.unreachable("nothing moves");
const quiet = quietTelemetry();

export async function joinedNode(
  address: string,
  stateDir: string,
  platform: Platform,
  telemetry = quiet,
) {
  const admission = createAdmission(() => addresses.holdings);
  const ledger: Ledger = new Ledger(admission.onAddress);
  const health = new Health(admission.onNode);
  const flags = { stateDir };
  const config = await loadConfig({ flags, environment: {}, readFile: () => undefined });
  const recorded = {
    ...blankPool,
    ips: undefined,
    platform,
    nodeName: "one",
    subnet: "10.1.7.0/24",
    gateway: ip("10.1.7.1"),
    dnsServers: [],
    dropInternalAccess: false,
    dropCIDRs: [],
    updatedAt: "",
  };
  const { owner, addresses } = await ownedAddresses(stateDir, recorded, { ledger });
  const part = await joinCluster(
    {
      config,
      recorded,
      served: { config, recorded, onChange: () => undefined },
      pool: addresses.pool,
      owner,
      admission,
      services: { ledger, leasing: leasingOn(ledger), onCommit: () => undefined },
      ports: {
        isPresent: () => false,
        watch: () => undefined,
        macOnPort: never,
        isNewcomer: never,
        hasSent: never,
        firstSeen: never,
        refresh: never,
        cocoonName: never,
        portName: never,
        ranJustBefore: () => [],
        left: never,
        arrived: never,
      },
      site: never,
      policies: usualPolicies,
      problems: async () => [],
      clock: { ...systemClock, ahead: () => 0 },
      bootId: BOOT,
      health,
      telemetry,
    },
    address,
  );
  return { part, admission, health, ledger };
}
