// When a Kubernetes node allocates and renews addresses.

import { expect, test } from "vitest";
import { type RangeFacts, judgeRange } from "#broker/kubernetes/judge-range.ts";
import { parseMac } from "#core/address/address.ts";
import { verdictOn } from "#core/holdings/verdict.ts";

const holder = parseMac("02:00:00:00:00:11")!;
const lost = { why: "gone", next: "" };
const RUNNING = {
  subnet: "10.1.0.0/24",
  lost: undefined,
  isConnected: true,
  wasConfirmed: true,
  holder: "none",
} as const;

test.each<[string, Partial<RangeFacts>, string | undefined]>([
  ["a running node", {}, undefined],
  ["a restart without the API server", { isConnected: false, holder: "unknown" }, undefined],
  ["a boot without the API server", { isConnected: false, wasConfirmed: false }, "renew"],
  ["a boot before the link has answered", { wasConfirmed: false, holder: "unknown" }, "renew"],
  ["a boot with a free range", { wasConfirmed: false }, undefined],
  ["a boot beside the range's last user", { wasConfirmed: false, holder }, "renew"],
  ["a running node beside another cluster", { holder }, "allocate"],
  ["a cut-off node whose range is reused", { isConnected: false, holder }, "refuse"],
  ["a deleted Node", { lost }, "refuse"],
  ["a deleted Node that is cut off later", { lost, isConnected: false }, "refuse"],
  ["two Nodes with one range", { lost: { ...lost, isDisputed: true } }, "renew"],
])("%s", (_, facts, state) => {
  const range = judgeRange({ ...RUNNING, ...facts });
  expect(range && verdictOn({ range }).answer).toBe(state);
});
