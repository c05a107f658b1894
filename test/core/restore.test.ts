// The rule for a restored store.

import { expect, test } from "vitest";
import { containsPrefix, formatPrefix, parsePrefix, singlePrefix } from "#core/address/prefix.ts";
import { ipv4FromUint } from "#core/address/address.ts";
import { settleDifference } from "#core/moves/difference.ts";
import { fateOf, isAnswered, rollCall, unexplainedOwners } from "#core/moves/restore.ts";
import { checkText, lostInCheck } from "#cluster/roll-call.ts";
import { MAX_VALUE } from "#cluster/store.ts";

const late = { node: "late", epoch: 2, prefix: parsePrefix("10.0.7.0/24")!, revision: 50n };

test.for([
  ["the store has no record of its owner", 0, 0n, false, "lost"],
  ["the record is that of an earlier machine", 1, 90n, false, "lost"],
  ["the operator has excused that owner", 1, 90n, true, "released"],
  ["the owner has written nothing since", 2, 40n, false, "open"],
  ["the owner has written since", 2, 60n, false, "released"],
] as const)("a remembered block is missing, and %s", ([, epoch, revision, isExcused, fate]) => {
  expect(fateOf(late, { epoch, revision, isExcused })).toBe(fate);
});

test.for([
  ["it is unknown", undefined, undefined, true],
  ["an earlier machine of its name is forgotten", { epoch: 1, isForgotten: true }, undefined, true],
  ["it is forgotten", { epoch: 2, isForgotten: true }, undefined, false],
  ["it has checked an earlier restore", undefined, 5n, true],
  ["it has checked this one", undefined, 11n, false],
] as const)("the roll call for a reported node: %s", ([, record, checkedAt, isAwaited]) => {
  const { unchecked, withheld } = rollCall({
    marker: { revision: 10n, nodes: [] },
    nodes: new Map(record && [["late", record]]),
    checks: new Map([
      ["witness", { revision: 12n, lost: [late] }],
      ["late", { revision: checkedAt ?? 0n, lost: [] }],
    ]),
  });
  expect(unchecked).toEqual(isAwaited ? ["late"] : []);
  expect(withheld.map(({ prefix }) => formatPrefix(prefix))).toEqual(
    isAwaited ? ["10.0.7.0/24"] : [],
  );
});

test("a check that is too long for the store covers every lost address with larger blocks", () => {
  const lost = Array.from({ length: 5_000 }, (_, at) => {
    return { ...late, prefix: singlePrefix(ipv4FromUint(0x0a_00_00_00 + 3 * at)) };
  });
  const value = checkText(lost);
  expect(value.length).toBeLessThanOrEqual(MAX_VALUE);
  const read = lostInCheck({ key: "", value, revision: 1n })!;
  for (const { prefix } of lost.filter((_, at) => at % 50 === 0))
    expect(read.some((block) => containsPrefix(block.prefix, prefix))).toBe(true);
});

test.for([
  ["all have answered", { one: false, two: false }, 0, true],
  ["one may still be reconnecting", { one: false }, 19_999, false],
  ["one has had the time to reconnect", { one: false }, 20_000, true],
  ["a steady node has answered, and one may be busy", { one: true }, 2_999, false],
  ["a steady node has answered, and one has crashed", { one: true }, 3_000, true],
] as const)("two running nodes are asked: %s", ([, steady, waited, expected]) => {
  const answers = Object.entries(steady).map(
    ([node, isSteady]) => [node, { isSteady, missing: [] }] as const,
  );
  const witnesses = { running: ["one", "two"], returning: new Set<string>() };
  expect(isAnswered(witnesses, new Map(answers), waited)).toBe(expected);
});

test("a node that a session of its earlier boot keeps out is awaited for a minute", () => {
  const witnesses = { running: ["one"], returning: new Set(["two"]) };
  const answers = new Map([["one", { isSteady: true, missing: [] }]]);
  expect(isAnswered(witnesses, answers, 59_999)).toBe(false);
  expect(isAnswered(witnesses, answers, 60_000)).toBe(true);
});

test("a missing block marks a restore once, and only if its owner does not answer", () => {
  const answers = new Map([["one", { isSteady: true, missing: [late] }]]);
  expect(unexplainedOwners(answers, [])).toEqual(["late"]);
  expect(unexplainedOwners(answers, [late])).toEqual([]);
  answers.set("late", { isSteady: false, missing: [] });
  expect(unexplainedOwners(answers, [])).toEqual([]);
});

const other = { node: "other", isOver: false };

test.for([
  ["the cloud shows it here", true, undefined, false, "record"],
  ["the cloud does not", false, undefined, false, "drop"],
  ["the store names a forgotten node", false, { ...other, isOver: true }, false, "record"],
  ["the store names this node's earlier epoch", false, { ...other, node: "own" }, false, "record"],
  ["its VM runs here", true, other, true, "take"],
  ["nothing shows that it is here", false, other, false, "ask"],
  ["nothing shows that, and it is moving", false, other, true, "drop"],
] as const)(
  "the store lacks an address of the pool, and %s",
  ([, isWitnessed, named, isMoving, expected]) => {
    expect(settleDifference({ node: "own", isWitnessed, named, canAsk: true, isMoving })).toBe(
      expected,
    );
  },
);
