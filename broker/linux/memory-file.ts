// A regular file that exists only in memory, so it needs no writable folder and works on a full disk.

import { closeSync, writeSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import { memfdCreate } from "./libc.ts";
import { lastErrno } from "#io/libc-call.ts";

const MFD_CLOEXEC = 1;

/** Opens a file that holds `text`, positioned at its start. */
export function memoryFile(text: string): Disposable & { readonly descriptor: number } {
  const descriptor = memfdCreate("input", MFD_CLOEXEC);
  if (descriptor < 0) throw new Error(`memfd_create ${getSystemErrorName(-lastErrno())}`);
  const bytes = Buffer.from(text);
  try {
    for (let done = 0; done < bytes.length;)
      done += writeSync(descriptor, bytes, done, bytes.length - done, done);
  } catch (thrown) {
    closeSync(descriptor);
    throw thrown;
  }
  return { descriptor, [Symbol.dispose]: () => closeSync(descriptor) };
}
