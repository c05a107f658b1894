// Which entries of a policy must follow a change of the IPv6 prefix.

import { expect, test } from "vitest";
import { outdatedEntries } from "#broker/policy/outdated-entries.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { restrictingPolicies } from "#core/policy/policy.ts";

const [OLD, CURRENT] = [parsePrefix("2001:db8:7::/64")!, parsePrefix("2001:db8:8::/64")!];
const [OLD_TWIN, TWIN] = ["2001:db8:7::a01:2", "2001:db8:8::a01:2"];

const outdated = (out: string[], inbound: string[] = []) =>
  outdatedEntries(restrictingPolicies({ web: { out, in: inbound } }).get("web")!, [OLD], CURRENT);

test.each([OLD_TWIN, `${OLD_TWIN} tcp/443`, "2001:db8:7::/64", "2001:db8:7::/48 udp"])(
  "%s is outdated, and is named once",
  (entry) => {
    expect([outdated([entry]), outdated([], [entry])]).toEqual([[entry], [entry]]);
    expect(outdated([entry], [entry])).toEqual([entry]);
  },
);

test.each([TWIN, "::/0", "2001:db8::/32", "2001:db8:7:0:1::9", "0.0.0.0/0", "dns", "example.org"])(
  "%s needs no change",
  (entry) => expect(outdated([entry])).toEqual([]),
);

test("an old entry may stay beside one that allows its service under the new prefix", () => {
  const old = `${OLD_TWIN} tcp/443`;
  expect(outdated([old, `${TWIN} tcp/443`])).toEqual([]);
  expect(outdated([old, TWIN])).toEqual([]);
  expect(outdated([old, `${TWIN} tcp/22`])).toEqual([old]);
  expect(outdated([old], [`${TWIN} tcp/443`])).toEqual([old]);
});
