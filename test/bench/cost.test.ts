// The rules of `make cost`: which counts fail the check, and which system calls are counted. CI runs the count itself.

import { expect, test } from "vitest";
import { judge } from "#bench/cost/limits.ts";
import { largestParts } from "#bench/cost/report.ts";
import { readSystemCalls } from "#bench/cost/system-calls.ts";

const cost = (calls: number, parts = {}) => ({
  totals: { calls },
  parts: new Map<string, number>(Object.entries(parts)),
});
const storm = (calls: number) => new Map([["storm", cost(calls)] as const]);
const passes = (...calls: number[]) => judge(calls.map(storm), { storm: 1_000 })[0]?.passed;

test("a count may exceed its recorded value by 3 %", () => {
  expect([passes(900), passes(1_030), passes(1_031)]).toEqual([true, true, false]);
});

test("a count fails only if every run exceeds the limit", () => {
  expect([passes(1_200, 1_000), passes(1_200, 1_100, 1_040)]).toEqual([true, false]);
});

test("a recorded phase that was not counted fails", () => {
  expect(judge([storm(1)], { add: 900 })).toEqual([{ passed: false, text: "add was not counted" }]);
});

test("a comparison lists gains first, and leaves out what did not change", () => {
  const now = cost(0, { same: 50, grown: 9, added: 2 });
  const text = largestParts("storm", now, 5, cost(0, { same: 50, grown: 4, removed: 7 }));
  expect(text.trim().split(/\n */).slice(1)).toEqual(["+5  grown", "+2  added", "-7  removed"]);
});

test("only the broker's own system calls between two marks are counted", () => {
  const log = `7  pwrite64(21</state/ledger>, ""..., 512, 0) = 512
8  write(1</node/log>, ""..., 80) = 80
7  write(22<socket:[5]>, ""..., 300) = 300
9  write(1</dev/null>, ""..., 1000) = 1000
8  write(12<anon_inode:[eventfd]>, ""..., 8) = 8
7  read(3<socket:[4]>, ""..., 8) = 8
7  getpriority(PRIO_PROCESS, 0) = 20
7  write(30</node/coverage.0>, ""..., 9000) = 9000
7  getpriority(PRIO_PROCESS, 0) = 20
7  close(22<socket:[5]>) = 0
7  getpriority(PRIO_PROCESS, 0) = 20
7  getpriority(PRIO_PROCESS, 0) = 20
`;
  const parts = readSystemCalls(log, ["7", "8"]);
  expect(parts.map(({ calls, bytesWritten }) => [Object.fromEntries(calls), bytesWritten])).toEqual(
    [
      [{ pwrite64: 1, write: 2 }, 592],
      [{ close: 1 }, 0],
    ],
  );
});
