// Finds a statically linked busybox; the one on PATH may need a C library.

import { join } from "node:path";
import { run } from "#test/kit/process.ts";

export const staticBusybox = async (): Promise<string> =>
  (await run([join(import.meta.dirname, "busybox.sh")])).trim();
