// Task: gives memory back after a burst. V8 keeps the pages that a burst took for the next one, for hours if none comes.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Task } from "#broker/task.ts";
import { createKeeper } from "#broker/keeper.ts";
import { SECOND } from "#core/time.ts";
import { pause } from "#io/wait.ts";

/** Between two looks: a minute after the last call all is given back. */
const PERIOD = 15 * SECOND;
/** Part of a period that we work at most when nobody calls: a collection then makes hardly anyone wait. */
const QUIET = 0.01;
/** A broker is also quiet below this share of its last burst's load. Even without clients, it can then use more than QUIET. */
const AFTER_BURST = 0.1;
/** Looks in a row at which nobody called until what was done before is cleared away. */
const QUIET_LOOKS = 2;
/**
 * Maglev compiles sooner, and the young generation grows in one step and is collected by one thread. An ADD then takes a quarter
 * less processor time, for 12 MiB under load. The first VMs would each pay 2 ms for the compiler, so the flags wait for a pod.
 */
const POD_FLAGS =
  "--invocation-count-for-maglev=100 --minimum-invocations-after-ic-update=30 --semi-space-growth-factor=4 --no-parallel-scavenge";

export interface MemoryKeeperOptions {
  /** Collects all garbage and gives free pages back to the system. */
  readonly collect: () => void;
  /** Part of the time since the last question in which we worked, from 0 to 1. */
  readonly busy: () => number;
  readonly period?: number;
}

/** Collects once whenever nobody calls any more; while nothing happens, nothing is collected. */
export function createMemoryKeeper(options: MemoryKeeperOptions): Task {
  const { collect, busy, period = PERIOD } = options;
  let quietLooks = 0;
  let worked = true;
  let peak = 0;
  const look = (): void => {
    const load = busy();
    peak = Math.max(peak, load);
    if (load > Math.max(QUIET, peak * AFTER_BURST)) {
      worked = true;
      quietLooks = 0;
    } else if (worked && ++quietLooks >= QUIET_LOOKS) {
      collect();
      worked = false;
      peak = 0;
      quietLooks = 0;
      // The collection itself was no call.
      busy();
    }
  };
  return createKeeper({ name: "memory", first: period, period, look: async () => look() });
}

/** The memory that V8 does not hold: buffers, the compiler's, and Node's own. */
export interface NativeHeap {
  readonly trim: () => void;
  readonly limit: () => void;
}

/** The keeper of this process. */
export function processMemoryKeeper(heap: NativeHeap, firstPod: Promise<void>): Task {
  const keeper = createMemoryKeeper({
    collect() {
      collect();
      heap.trim();
    },
    busy: processorShare(),
  });
  return {
    name: keeper.name,
    async run(signal) {
      // V8's top compiler costs 6 MiB and finishes too late for a burst; Maglev, the tier below, stays. Any such flag
      // invalidates the code caches, so it waits until the start has loaded its modules.
      await pause(SECOND / 4, signal);
      setFlagsFromString("--no-turbofan");
      heap.limit();
      void firstPod.then(() => setFlagsFromString(POD_FLAGS));
      await keeper.run(signal);
    },
  };
}

/** Not how long the event loop was at it: where others have the processors it waits for them, however little it has to do. */
export function processorShare(): () => number {
  let [worked, asked] = [0, 0];
  const busy = (): number => {
    const before = { worked, asked };
    const { user, system } = process.threadCpuUsage();
    [worked, asked] = [user + system, 1_000 * performance.now()];
    return (worked - before.worked) / (asked - before.asked);
  };
  busy();
  return busy;
}

/** V8's thorough collection; only a new context gets it. On the command line, the flag would slow the start. */
function collect(): void {
  setFlagsFromString("--expose-gc");
  runInNewContext('gc({ type: "major", execution: "sync", flavor: "last-resort" })');
}
