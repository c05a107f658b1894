// 20,000 short-lived VMs pass through a /24. TEST_VMS sets another count.

import { expect, test } from "vitest";
import { testSeed } from "#test/kit/seed.ts";
import { HISTORY_MIB, startHost, usageOf } from "#test/torture/short-lived/host.ts";
import { ShortLivedVms, warningsOf } from "#test/torture/short-lived/run.ts";

const VMS = Number(process.env["TEST_VMS"] ?? 20_000);
const ROUNDS = 8;

test(
  `${VMS} VMs get addresses, and the broker's memory and files level off`,
  { timeout: 3_600_000 },
  async () => {
    await using node = await startHost();
    await using vms = new ShortLivedVms(node, testSeed());
    for (let round = 1; round <= ROUNDS; round++) {
      await vms.churn((0.3 * VMS * round) / ROUNDS);
      await vms.kill();
      if (round % 2 === 0) await vms.reboot();
      if (round % 3 === 0) await vms.fill();
    }
    // One broker serves the rest, so that a leak has time to show.
    const samples = [];
    for (let tenth = 4; tenth <= 10; tenth++) {
      await vms.churn((VMS * tenth) / 10);
      await vms.expectAvailable();
      samples.push({ vms: vms.started, ...(await usageOf(node)) });
    }
    await vms.fill();
    console.table(samples);
    console.log(vms.counts);
    expect(warningsOf(node)).toEqual([]);
    // The set of blocked holders is full after the first three samples.
    const [early, late] = [samples.slice(2, 4), samples.slice(-2)];
    for (const key of ["liveKib", "descriptors", "records", "ruleset", "routes"] as const)
      expect(Math.min(...late.map((one) => one[key])), key).toBeLessThanOrEqual(
        1.1 * Math.max(...early.map((one) => one[key])),
      );
    for (const { memoryKib, stateKib, historyKib } of samples) {
      // Resident memory swings with the garbage collector, and the journal grows until it is merged.
      expect(memoryKib).toBeLessThan(160 * 1_024);
      expect(stateKib).toBeLessThan(20 * 1_024);
      expect(historyKib).toBeLessThanOrEqual(HISTORY_MIB * 1_024);
    }
  },
);
