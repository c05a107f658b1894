// A short run of test/long/short-lived-vms.test.ts.

import { expect, test } from "vitest";
import { testSeed } from "#test/kit/seed.ts";
import { startHost } from "./host.ts";
import { ShortLivedVms, warningsOf } from "./run.ts";

test("a wrapped pool serves every VM at its first try, also after a kill and a reboot", async () => {
  await using node = await startHost();
  await using vms = new ShortLivedVms(node, testSeed());
  await vms.churn(400);
  await vms.expectAvailable();
  const { problems = [] } = await node.status();
  expect(problems.filter(({ code }) => code.startsWith("pool"))).toEqual([]);
  await vms.kill();
  await vms.reboot();
  await vms.fill();
  expect(warningsOf(node)).toEqual([]);
  expect(vms.counts.forks).toBeGreaterThan(10);
});
