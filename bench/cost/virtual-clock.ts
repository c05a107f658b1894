// Replaces this process's clocks and timers. Time moves only on request, so the same timers fire in every run on every machine.

/** The fields of `struct timespec` on a 64-bit machine. */
const TIMESPEC = { seconds: 0, nanoseconds: 8 };

/** The clocks' readings, in milliseconds, when the virtual time is 0. */
export interface Origin {
  readonly wall: number;
  readonly boot: number;
}

let now = 0;
/** In the order in which they were set. */
const timers = new Set<Timer>();

class Timer {
  due = 0;
  readonly run: () => void;
  readonly wait: number;
  readonly repeats: boolean;

  constructor(run: () => void, wait: number, repeats: boolean) {
    this.run = run;
    this.wait = Math.max(1, Math.floor(wait) || 1);
    this.repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    this.due = now + this.wait;
    timers.delete(this);
    timers.add(this);
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  [Symbol.dispose](): void {
    timers.delete(this);
  }
}

const setTimer =
  (repeats: boolean) =>
  (run: (...values: unknown[]) => void, wait = 0, ...values: unknown[]): Timer =>
    new Timer(() => run(...values), wait, repeats);

export function installVirtualClock(origin: Origin): void {
  const setTimeout = setTimer(false);
  const clear = (timer: Timer): void => void timers.delete(timer);
  const setInterval = setTimer(true);
  Object.assign(globalThis, { setTimeout, setInterval, clearTimeout: clear, clearInterval: clear });
  Object.assign(process.getBuiltinModule("node:timers/promises"), {
    setTimeout: (wait: number, value: unknown) =>
      new Promise((resolve) => setTimeout(resolve, wait, value)),
  });
  AbortSignal.timeout = (wait) => {
    const limit = new AbortController();
    setTimeout(() => limit.abort(), wait);
    return limit.signal;
  };
  performance.now = () => now;
  Date.now = () => origin.wall + now;
  // A broker that seems busy starts no garbage collection of its own.
  process.threadCpuUsage = () => ({ user: now * 1_000, system: 0 });
  replaceBootClock(origin.boot);
}

/** Fires the timers that are due first. Returns false when none is due until `limit`, which is then the time. */
export function fireNextTimers(limit: number): boolean {
  const due = timers.values().reduce((first, timer) => Math.min(first, timer.due), Infinity);
  now = Math.min(due, limit);
  for (const timer of [...timers].filter((one) => one.due === now)) {
    if (!timers.delete(timer)) continue;
    if (timer.repeats) timer.refresh();
    timer.run();
  }
  return due <= limit;
}

interface Koffi {
  load(name: string): { func(prototype: string): unknown };
}

/** The broker reads CLOCK_BOOTTIME through koffi, which it loads with `require`. */
function replaceBootClock(origin: number): void {
  const clockGettime = (_clock: number, into: Buffer): number => {
    const time = origin + now;
    into.writeBigInt64LE(BigInt(Math.floor(time / 1_000)), TIMESPEC.seconds);
    into.writeBigInt64LE(BigInt((time % 1_000) * 1e6), TIMESPEC.nanoseconds);
    return 0;
  };
  const { createRequire } = process.getBuiltinModule("node:module");
  const koffi: Koffi = createRequire(process.argv[1] ?? "")("koffi");
  const load = koffi.load.bind(koffi);
  koffi.load = (name) => {
    const library = load(name);
    return {
      func: (prototype) =>
        prototype.includes("clock_gettime") ? clockGettime : library.func(prototype),
    };
  };
}
