// A sample is never empty, and the whole sweep leaves nothing out.

import { afterEach, expect, test, vi } from "vitest";
import { everyNth, oneOf } from "./sweep.ts";

const CASES = [0, 1, 2, 3, 4, 5];

afterEach(() => vi.unstubAllEnvs());

test("a sample has every nth case, and one of a short list", () => {
  vi.stubEnv("TEST_SWEEPS", "");
  const [first = -1, ...others] = everyNth(3, CASES);
  expect(others).toEqual([first + 3]);
  expect(everyNth(100, CASES)).toHaveLength(1);
  expect(new Set(Array.from({ length: 300 }, () => oneOf(CASES)).flat())).toEqual(new Set(CASES));
});

test("the whole sweep has every case", () => {
  vi.stubEnv("TEST_SWEEPS", "whole");
  expect([everyNth(3, CASES), oneOf(CASES)]).toEqual([CASES, CASES]);
});
