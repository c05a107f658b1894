// The look that no start waits for: addresses that somebody uses without a record.

import { expect, test, vi } from "vitest";
import { ip } from "#core/address/address.ts";
import type { Evidence, Sighting } from "#core/ports.ts";
import { createUseKeeper, tellFound } from "#broker/leasing/addresses-in-use.ts";
import { Health } from "#broker/telemetry/health.ts";
import { pool } from "#test/core/lease-fixtures.ts";
import { quietTelemetry, servicesOn } from "#test/kit/services-on.ts";

test("what is in use without a record is kept from everyone, told, and given a route", async () => {
  const { leasing, ledger } = servicesOn();
  const address = ip("10.9.0.5");
  const scan = async (): Promise<readonly Sighting[]> => [{ ip: address, evidence: "namespace" }];
  const health = new Health();
  const { log } = quietTelemetry();
  const trouble = (_about: unknown, error?: Error) => {
    if (error !== undefined) throw error;
  };
  const evidence: Evidence = { attachment: async () => "present", scan };
  const touch = vi.fn<() => void>();
  const keeper = createUseKeeper({
    leasing,
    evidence,
    pool: pool(),
    health,
    log,
    trouble,
    routeKeeper: { touch },
  });
  const end = new AbortController();
  const running = keeper.run(end.signal);
  await expect.poll(() => health.warnings().join()).toContain(address);
  expect(health.warnings()).toEqual([expect.stringMatching(/^Pods .* returns to the pool after/)]);
  expect(ledger.lease(address)?.owner?.kind).toBe("found");
  expect(touch).toHaveBeenCalledOnce();
  end.abort();
  await running;

  const restarted = new Health();
  tellFound([], { leasing, health: restarted, log });
  expect(restarted.warnings()).toEqual(health.warnings());
});
