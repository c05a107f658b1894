// Loaded into the broker before its own code. It follows the driver's orders: move the clock, block, or end a phase.

import { CHANNEL, ORDERS, ORDER_BYTES, type ProbeSettings } from "./orders.ts";
import { fireNextTimers, installVirtualClock } from "./virtual-clock.ts";

const fs = process.getBuiltinModule("node:fs");
const settings: ProbeSettings = JSON.parse(process.env["COST_PROBE"] ?? "");
const saveCalls = settings.coverage === undefined ? undefined : countCalls(settings.coverage);
const word = Buffer.alloc(ORDER_BYTES);

installVirtualClock(settings.origin);
process.on("SIGUSR2", function follow(): void {
  fs.readSync(CHANNEL, word);
  const order = word.readDoubleLE();
  if (order === ORDERS.mark) mark();
  word.writeDoubleLE(Number(order > 0 && fireNextTimers(order)));
  fs.writeSync(CHANNEL, word);
  if (order === ORDERS.hold) follow();
});

/** The broker never calls getpriority, so strace and callgrind split their counts there. The mark's own work is a part of its own. */
function mark(): void {
  const { getPriority } = process.getBuiltinModule("node:os");
  getPriority();
  saveCalls?.();
  getPriority();
}

function countCalls(path: string): () => void {
  // Functions from a code cache have no counters.
  const { existsSync } = fs;
  fs.existsSync = (file) => !String(file).endsWith(".cache") && existsSync(file);
  const session = new (process.getBuiltinModule("node:inspector").Session)();
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  let marks = 0;
  return () =>
    session.post("Profiler.takePreciseCoverage", (_error, { result }) =>
      fs.writeFileSync(`${path}.${marks++}`, JSON.stringify(result)),
    );
}
