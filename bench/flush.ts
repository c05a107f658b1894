// What an answer that is on disk costs at least: one page written over and flushed.

import { constants, writeSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import type { Subject } from "./row.ts";

const PAGE = Buffer.alloc(4_096, 1);

export async function startFlushing(): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const flags = constants.O_RDWR | constants.O_CREAT | constants.O_DSYNC;
  const file = undo.use(await open(join(path, "page"), flags));
  const flush = (): number => writeSync(file.fd, PAGE, 0, PAGE.length, 0);
  flush();
  const kept = undo.move();
  return {
    async sample() {
      const begun = performance.now();
      flush();
      return { "p50, ms": performance.now() - begun };
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
