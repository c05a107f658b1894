// Keeps the memory of a service with a large heap close to its live data. By default V8 lets the heap grow to four times that
// size between collections, and keeps the pages afterwards.

import { getHeapStatistics, setFlagsFromString } from "node:v8";
import koffi from "koffi";
import { SECOND } from "#core/time.ts";

const MIB = 1_048_576;
/** Below this heap size, fewer collections are worth more than the memory. */
const LARGE_HEAP = 64 * MIB;
const GROWTH_PERCENT = 25;
/** The process is idle if it used less than this much CPU time in a second, in microseconds. */
const IDLE_CPU = 20_000;
/** A full collection blocks requests, so it runs only after the process has grown by this share. */
const WORTH_COLLECTING = 1.1;

/** Limits heap growth, and returns free pages to the system in the first idle second after a burst. */
export function limitHeap(): Disposable {
  const trimMalloc = koffi.load("libc.so.6").func("int malloc_trim(size_t)");
  let cpu = 0;
  let settled = 0;
  let isLimited = false;
  const timer = setInterval(() => {
    if (!isLimited && getHeapStatistics().used_heap_size > LARGE_HEAP) {
      setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
      isLimited = true;
    }
    // malloc keeps the pages of freed buffers.
    if (isLimited) trimMalloc(0);
    const before = cpu;
    const { user, system } = process.threadCpuUsage();
    cpu = user + system;
    if (
      !isLimited ||
      cpu - before > IDLE_CPU ||
      process.memoryUsage.rss() < settled * WORTH_COLLECTING
    )
      return;
    // The launcher passes --expose-gc.
    globalThis.gc?.({ type: "major", execution: "sync", flavor: "last-resort" });
    trimMalloc(0);
    settled = process.memoryUsage.rss();
  }, SECOND).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
