// Virtual time, and the processes that live in it. Every timer belongs to the process that set it, and ends with that process.

import { AsyncLocalStorage } from "node:async_hooks";
import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import timers from "node:timers/promises";
import { randomFrom } from "#test/torture/random.ts";

const WALL_CLOCK_AT_START = Date.UTC(2027, 0, 1);
/** More timers than this at one moment are a loop that never waits. */
const MAX_AT_ONCE = 100_000;

const realImmediate = setImmediate;
const current = new AsyncLocalStorage<Process>();

export class Process {
  isDead = false;
  /** As after SIGSTOP: its timers wait until then. */
  frozenUntil = 0;
  /** It dies after this many more writes to its disk or to the store. */
  writesLeft = Infinity;
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  run<Result>(action: () => Result): Result {
    return current.run(this, action);
  }

  wrote(): void {
    if (--this.writesLeft === 0) this.isDead = true;
  }
}

/** The owner of all that no fault stops: the store's server, the VMs and the test. */
export const outside = new Process("outside");
export const currentProcess = () => current.getStore() ?? outside;

class Timer {
  at = 0;
  isCleared = false;
  readonly owner = currentProcess();
  readonly action: () => void;
  readonly #delay: number;

  constructor(action: () => void, delay: number) {
    this.action = action;
    this.#delay = delay;
    this.enqueue(time.now + delay);
  }

  enqueue(at: number): void {
    this.at = at;
    let [low, high] = [0, queue.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (queue[middle]!.at > at) low = middle + 1;
      else high = middle;
    }
    queue.splice(low, 0, this);
  }

  refresh(): this {
    queue = queue.filter((other) => other !== this);
    this.enqueue(time.now + this.#delay);
    return this;
  }

  unref(): this {
    return this;
  }
}

/** The next timer is last. Timers of the same moment fire in the order in which they were set. */
let queue: Timer[] = [];
let clearedCount = 0;
export const time = { now: 0, random: randomFrom(0) };

export function resetTime(seed: number): void {
  queue = [];
  time.now = 0;
  time.random = randomFrom(seed);
}

export const sleep = (delay: number) =>
  new Promise<void>((resolve) => void setTimeout(resolve, delay));

/** Runs all callbacks of settled promises now. A turn of the event loop for each timer would take a tenth of the run. */
const drainPromises = (process as unknown as { _tickCallback: () => void })._tickCallback;

/** Fires timers until the work has ended. `check` runs after each timer and all that it has set off. */
export async function runUntilDone(work: Promise<void>, check: () => void): Promise<void> {
  let isDone = false;
  const end = () => void (isDone = true);
  work.then(end, end);
  function fireTimers(): void {
    for (let atOnce = 0; ; atOnce++) {
      drainPromises();
      check();
      if (isDone) return;
      const timer = nextTimer();
      if (timer.at > time.now) [time.now, atOnce] = [timer.at, 0];
      if (atOnce > MAX_AT_ONCE) throw new Error(`${timer.owner.name} runs without a pause`);
      timer.owner.run(timer.action);
    }
  }
  // Promises cannot be drained from inside the callback of one.
  await new Promise<void>((resolve, reject) =>
    realImmediate(() => {
      try {
        resolve(fireTimers());
      } catch (thrown) {
        reject(thrown);
      }
    }),
  );
  return work;
}

function nextTimer(): Timer {
  for (let timer = queue.pop(); timer !== undefined; timer = queue.pop()) {
    if (timer.isCleared || timer.owner.isDead) continue;
    if (timer.owner.frozenUntil <= timer.at) return timer;
    timer.enqueue(timer.owner.frozenUntil);
  }
  throw new Error("the simulation waits, and no timer is left");
}

function clear(timer: Timer | undefined): void {
  if (timer !== undefined) timer.isCleared = true;
  // Most cleared timers are far in the future, and would make the queue long.
  if (++clearedCount % 256 === 0) queue = queue.filter(({ isCleared }) => !isCleared);
}

type Action = (...values: unknown[]) => void;

/** Replaces this process's clocks, timers, random numbers and interfaces for good. */
export function installTime(): void {
  const wallClock = () => WALL_CLOCK_AT_START + time.now;
  class VirtualDate extends Date {
    constructor(value: number | string = wallClock()) {
      super(value);
    }

    static override now = wallClock;
  }
  Object.assign(globalThis, {
    Date: VirtualDate,
    // As in Node, a timeout takes at least a millisecond.
    setTimeout: (action: Action, delay = 1, ...values: unknown[]) =>
      new Timer(() => action(...values), Math.max(1, Math.ceil(delay))),
    setImmediate: (action: Action, ...values: unknown[]) => new Timer(() => action(...values), 0),
    clearTimeout: clear,
    clearImmediate: clear,
    setInterval() {
      throw new Error("the simulation has no setInterval");
    },
  });
  Object.assign(timers, {
    setTimeout: sleep,
    setImmediate: () => new Promise<void>((resolve) => void new Timer(resolve, 0)),
  });
  AbortSignal.timeout = (delay) => {
    const limit = new AbortController();
    setTimeout(() => limit.abort(), delay);
    return limit.signal;
  };
  os.networkInterfaces = () => ({});
  performance.now = () => time.now;
  Math.random = () => time.random.real();
  crypto.randomUUID = () => `${time.random.below(2 ** 32)}-0-0-0-${time.random.below(2 ** 32)}`;
  syncBuiltinESMExports();
}
