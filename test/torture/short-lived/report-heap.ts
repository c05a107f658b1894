// Loaded into the broker before its own code. At each SIGUSR2 it collects all garbage and prints the memory that stays.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

process.on("SIGUSR2", () => {
  collect();
  // The first collection only queues the buffers to be freed.
  collect();
  const { heapUsed, external } = process.memoryUsage();
  process.stderr.write(`live KiB: ${Math.round((heapUsed + external) / 1_024)}\n`);
});
