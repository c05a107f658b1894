// Second phase of the start: loads the ledger, and finds what changed while no broker ran.

import { recoverLeases } from "#broker/leasing/recovery.ts";
import type { Host } from "./open.ts";

export async function recover(host: Host): Promise<void> {
  const { services, config, telemetry, notifier } = host;
  const { store, mirror, goLeases, evidence, pool, clock, health } = host;
  await recoverLeases(services, {
    store,
    mirror,
    goLeases,
    evidence,
    pool,
    clock,
    health,
    leaseSeconds: config.dhcpLeaseSeconds,
    log: telemetry.log,
    tell: (status) => notifier.status(status),
  });
  services.guards.load();
  // A crash may have left the lease file behind the ledger.
  services.mirroring.touch(["SWEEP"]);
}
