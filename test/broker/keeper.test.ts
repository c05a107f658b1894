// When a keeper looks: at start, after a touch, after a period, more rarely while it fails or takes long; and when it ends.

import { expect, test } from "vitest";
import { type KeeperOptions, createKeeper } from "#broker/keeper.ts";
import { HOUR, MINUTE, SECOND } from "#core/time.ts";
import { manualTimer } from "#test/kit/manual-timer.ts";

/** A keeper at work from time 0 on; `looks` are the times at which it looked. */
function running(options: Partial<KeeperOptions> = {}) {
  const timer = manualTimer();
  const looks: number[] = [];
  const troubles: string[] = [];
  const stop = new AbortController();
  const keeper = createKeeper(
    {
      name: "door",
      trouble: (error) => void troubles.push(error.message),
      ...options,
      look(signal) {
        looks.push(timer.now());
        return options.look?.(signal) ?? Promise.resolve();
      },
    },
    timer,
  );
  const done = keeper.run(stop.signal);
  return { keeper, timer, looks, troubles, stop, done };
}

test("it looks at the start and after each period", async () => {
  const { timer, looks } = running({ period: 10 * SECOND });
  await timer.pass(35 * SECOND);
  expect(looks).toEqual([0, 10_000, 20_000, 30_000]);
});

test("it looks an hour after the last look where no period is given, and later at first where that is said", async () => {
  const { timer, looks } = running({ first: 5 * SECOND });
  await timer.pass(HOUR + MINUTE);
  expect(looks).toEqual([5_000, 5_000 + HOUR]);
});

test("a look may say when the next one is due", async () => {
  const { timer, looks } = running({ look: async () => 7 * SECOND });
  await timer.pass(15 * SECOND);
  expect(looks).toEqual([0, 7_000, 14_000]);
});

test("touches within a moment share a look, which is made when the moment is over", async () => {
  const { keeper, timer, looks } = running({ settle: 200 });
  await timer.pass(SECOND);
  for (let count = 0; count < 10; count++) {
    keeper.touch();
    await timer.pass(10);
  }
  await timer.pass(MINUTE);
  expect(looks).toEqual([0, 1_200]);
});

test("what is touched while a look is under way is looked at again", async () => {
  const { keeper, timer, looks } = running({
    look: () => timer.pause(SECOND, new AbortController().signal),
  });
  await timer.pass(500);
  keeper.touch();
  await timer.pass(MINUTE);
  expect(looks).toEqual([0, 1_000]);
});

test("after failures it rests longer each time, up to a limit", async () => {
  const { timer, looks } = running({ look: () => Promise.reject(new Error("locked")) });
  await timer.pass(40 * SECOND);
  expect(looks).toEqual([0, 2_000, 6_000, 14_000, 24_000, 34_000]);
});

test("a touch ends the rest from a failure: what was in the way may be gone", async () => {
  let locked = true;
  const { keeper, timer, looks } = running({
    settle: 200,
    async look() {
      if (locked) throw new Error("locked");
    },
  });
  await timer.pass(20 * SECOND);
  expect(looks).toEqual([0, 2_000, 6_000, 14_000]);
  locked = false;
  keeper.touch();
  await timer.pass(MINUTE);
  expect(looks).toEqual([0, 2_000, 6_000, 14_000, 20_200]);
});

test("while it fails, touches without pause have it look every two seconds at most", async () => {
  const { keeper, timer, looks } = running({ look: () => Promise.reject(new Error("locked")) });
  for (let time = 0; time < 10 * SECOND; time += 100) {
    keeper.touch();
    await timer.pass(100);
  }
  expect(looks).toEqual([0, 2_000, 4_000, 6_000, 8_000, 10_000]);
});

test("a look that takes long and fails is followed by a rest in proportion as well", async () => {
  const { keeper, timer, looks } = running({
    longestRest: 30 * SECOND,
    async look() {
      await timer.pause(500, new AbortController().signal);
      throw new Error("locked");
    },
  });
  for (let time = 0; time < 16 * SECOND; time += 100) {
    keeper.touch();
    await timer.pass(100);
  }
  expect(looks).toEqual([0, 15_500]);
});

test("the same trouble is told once until it is over", async () => {
  const answers = ["locked", "locked", "stuck", "", "stuck", "stuck"];
  const { timer, looks, troubles } = running({
    period: SECOND,
    async look() {
      const answer = answers.shift();
      if (answer) throw new Error(answer);
    },
  });
  await timer.pass(MINUTE);
  expect(looks.length).toBeGreaterThan(6);
  expect(troubles).toEqual(["locked", "stuck", "stuck"]);
});

test("the first success after a trouble is told", async () => {
  const fails = [false, true, true, false, false];
  const recoveries: number[] = [];
  const { timer, looks } = running({
    period: SECOND,
    recovered: () => void recoveries.push(looks.length),
    async look() {
      if (fails.shift()) throw new Error("locked");
    },
  });
  await timer.pass(MINUTE);
  expect(recoveries).toEqual([4]);
});

test("after success the next failure is tried again as soon as the first", async () => {
  const fails = [true, true, false, true, false];
  const { timer, looks } = running({
    period: MINUTE,
    async look() {
      if (fails.shift()) throw new Error("locked");
    },
  });
  await timer.pass(70 * SECOND);
  expect(looks).toEqual([0, 2_000, 6_000, 66_000, 68_000]);
});

test("a look that takes long is followed by a rest in proportion, up to the limit given", async () => {
  const lasting = [100, 8_000, 0];
  const { keeper, timer, looks } = running({
    longestRest: 5 * SECOND,
    look: () => timer.pause(lasting.shift() ?? 0, new AbortController().signal),
  });
  for (let time = 0; time < 18_000; time += 100) {
    if (looks.length < 3) keeper.touch();
    await timer.pass(100);
  }
  expect(looks).toEqual([0, 3_100, 16_100]);
});

test.each([
  { while: "it waits", before: SECOND, touch: false },
  { while: "changes settle", before: SECOND, touch: true },
  { while: "it rests from a failure", before: SECOND, touch: false, look: "fails" },
])("it ends at once when it is stopped while $while", async ({ before, touch, look }) => {
  const failing = { look: () => Promise.reject(new Error("locked")) };
  const { keeper, timer, looks, stop, done } = running({
    settle: MINUTE,
    ...(look === undefined ? {} : failing),
  });
  await timer.pass(before);
  if (touch) keeper.touch();
  await timer.pass(0);
  stop.abort();
  await done;
  expect(looks).toEqual([0]);
});

test.each([
  { after: "no change", touch: false, fails: false, expected: [0] },
  { after: "a touch", touch: true, fails: false, expected: [0, 1_000] },
  { after: "a failure", touch: false, fails: true, expected: [0, 1_000] },
])("a stop after $after flushes only what is due", async ({ touch, fails, expected }) => {
  const { keeper, timer, looks, stop, done } = running({
    settle: MINUTE,
    flushesAtStop: true,
    async look() {
      if (fails) throw new Error("locked");
    },
  });
  await timer.pass(SECOND);
  if (touch) keeper.touch();
  await timer.pass(0);
  stop.abort();
  await done;
  expect(looks).toEqual(expected);
});

test("a failure of which nobody is told ends the task", async () => {
  const keeper = createKeeper({ name: "door", look: () => Promise.reject(new Error("locked")) });
  await expect(keeper.run(new AbortController().signal)).rejects.toThrow("locked");
});

test("a look before the task tells what is wrong and never rejects; the task tries again", async () => {
  const timer = manualTimer();
  const told: string[] = [];
  let shut = true;
  const keeper = createKeeper(
    {
      name: "door",
      trouble: (error) => void told.push(error.message),
      recovered: () => void told.push("well again"),
      look: async () => {
        if (shut) throw new Error("shut");
      },
    },
    timer,
  );
  const stop = new AbortController();
  await keeper.begin(stop.signal);
  expect(told).toEqual(["shut"]);
  shut = false;
  void keeper.run(stop.signal);
  await timer.pass(2 * SECOND);
  expect(told).toEqual(["shut", "well again"]);
  stop.abort();
});
