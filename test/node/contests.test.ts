// An item that is repaired again and again is reported for as long as that goes on.

import { expect, it } from "vitest";
import { createContests } from "#broker/node/contests.ts";
import { HOUR, MINUTE, SECOND } from "#core/time.ts";

it.each([SECOND, 5 * MINUTE])(
  "repairs %i ms apart are one contest, which ends with them",
  (pause) => {
    let now = 0;
    const contests = createContests(() => now);
    const begun = [1, 2, 3, 4, 5].map(() => {
      const begins = contests.repaired("a");
      now += pause;
      return begins;
    });
    contests.repaired("b");
    expect(begun).toEqual([false, false, true, false, false]);
    expect(contests.current()).toEqual(["a"]);
    now += pause + MINUTE;
    expect(contests.current()).toEqual([]);
  },
);

it("rare repairs are no contest", () => {
  let now = 0;
  const contests = createContests(() => now);
  for (; now < 10 * HOUR; now += HOUR) expect(contests.repaired("a")).toBe(false);
});
