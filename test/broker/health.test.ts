// Failed items of the set-up are limited, and do not displace other warnings.

import { expect, test } from "vitest";
import { Health } from "#broker/telemetry/health.ts";

const items = Array.from({ length: 100 }, (_, index) => `link ${index}`);

test("a warning that is registered once outlasts many failed items", () => {
  const health = new Health();
  health.warn("mtu", () => "another MTU");
  for (const item of items) health.setItem(item, "refused");
  for (const item of items) health.setItem(item);
  expect(health.warnings()).toEqual(["another MTU"]);
});

test("only the newest failed items are kept", () => {
  const health = new Health();
  for (const item of items) health.setItem(item, "refused");
  expect(health.warned()).toEqual(items.slice(-64));
});
