// Whether another node would give a VM the same policy.

import { expect, test } from "vitest";
import { carriedPolicy, nodePoliciesOf, policyRefusal } from "#cluster/node-policies.ts";

const node = (vmPolicy: string, out?: string[], checksMacs = true) =>
  nodePoliciesOf({ vmPolicy, policies: out ? { build: { out, in: [] } } : {} }, checksMacs);
const FROM = node("open", ["dns", "10.0.0.1"]);

test.each([
  [
    "the same entries in another order",
    FROM,
    "build",
    node("closed", ["10.0.0.1", "dns"]),
    undefined,
  ],
  ["other entries", FROM, "build", node("open", ["dns"]), "defines differently"],
  ["no such policy", FROM, "build", node("open"), "does not define"],
  ["a policy that has vanished on both", node("open"), "build", node("open"), undefined],
  ["a policy that has vanished on one", node("open"), "build", FROM, "defines differently"],
  ["no MAC check", FROM, "closed", node("open", [], false), "guest-mac-check"],
  ["an earlier release", FROM, "public", undefined, "a release without policies"],
  [
    "an earlier release, by default",
    node("public"),
    undefined,
    undefined,
    "a release without policies",
  ],
  ["an earlier release, for an open VM", FROM, undefined, undefined, undefined],
  ["the same default", node("public"), "", node("public", [], false), undefined],
  ["a more open default", node("public"), undefined, FROM, "vm-policy on b"],
  ["a stricter default", FROM, undefined, node("closed"), "vm-policy on b"],
  ["a stricter default, for a VM that is open by name", FROM, "open", node("closed"), undefined],
])("%s", (_, from, own, to, why) => {
  expect(policyRefusal(carriedPolicy(from, own), "b", to)).toEqual(
    why && expect.stringContaining(why),
  );
});
