// A plan says that it keeps a setting of the node.

import { expect, test } from "vitest";
import { planInWords } from "#cli/plan-text.ts";

test("a step that keeps a setting of the node has its verb", () => {
  const steps = [{ action: "keep", target: "node", detail: "net.ipv4.ip_forward at 1" }] as const;
  expect(planInWords({ dryRun: false, steps })).toBe("1. keep net.ipv4.ip_forward at 1\n");
});
