// Which entries of a policy must follow a change of the IPv6 prefix.

import { expect, test } from "vitest";
import { outdatedEntries } from "#broker/policy/outdated-entries.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { restrictingPolicies } from "#core/policy/policy.ts";

const [OLD, CURRENT] = [parsePrefix("2001:db8:7::/64")!, parsePrefix("2001:db8:8::/64")!];
const [OLD_TWIN, TWIN] = ["2001:db8:7::a01:2", "2001:db8:8::a01:2"];

const policyOf = (out: string[], inbound: string[] = []) =>
  restrictingPolicies({ web: { out, in: inbound } }).get("web")!;
const outdated = (out: string[], inbound: string[] = []) =>
  outdatedEntries(policyOf(out, inbound), [OLD], CURRENT);

test.each([OLD_TWIN, `${OLD_TWIN} tcp/443`, "2001:db8:7::/64 udp"])(
  "%s is outdated, and is named once",
  (entry) => {
    expect([outdated([entry]), outdated([], [entry])]).toEqual([[entry], [entry]]);
    expect(outdated([entry], [entry])).toEqual([entry]);
  },
);

test.each([
  TWIN,
  "::/0",
  "2001:db8:7::/48",
  "2001:db8:7:0:1::9",
  "0.0.0.0/0",
  "dns",
  "example.org",
])("%s needs no change", (entry) => expect(outdated([entry])).toEqual([]));

test("a renumbered entry hides no other", () => {
  const other = "2001:db8:7::a01:3 tcp/443";
  expect(outdated([`${TWIN} tcp/443`, other])).toEqual([other]);
});

test("an entry that also covers the new twins needs no change", () => {
  const policy = policyOf(["2001:db8:7::/64", OLD_TWIN]);
  expect(outdatedEntries(policy, [OLD], parsePrefix("2001:db8:7:0:1::/80")!)).toEqual([OLD_TWIN]);
});
