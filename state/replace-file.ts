// What makes a change of names in a folder outlast a power loss: the atomic replacement of a file, and fsync of the folder.

import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, renameSync } from "node:fs";
import { type FileHandle, open, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { hasCode } from "#core/errors.ts";

/**
 * Puts `content` in the place of `path`: a temporary file beside it, fsync, rename, fsync of the folder. Readers see the old
 * file or the new one, and so does the next boot. A file that is there keeps its mode: somebody may read it. One writer per
 * path: the temporary name is always the same. `beforeRename` runs last; if it throws, the old file stays.
 */
export async function replaceFile(
  path: string,
  content: string | readonly Buffer[],
  mode: number,
  beforeRename?: () => void,
): Promise<void> {
  const temporary = join(dirname(path), `.${basename(path)}.new`);
  try {
    const there = await stat(path).catch(() => undefined);
    {
      await using file = await create(temporary, mode);
      await file.chmod(there === undefined ? mode : there.mode & 0o777);
      await file.writeFile(content);
      await file.sync();
    }
    if (beforeRename === undefined) await rename(temporary, path);
    else {
      // In one turn of the event loop, so that the check is as fresh as it can be.
      beforeRename();
      renameSync(temporary, path);
    }
    await using folder = await open(dirname(path), "r");
    await folder.sync();
  } catch (error) {
    // What stopped the write is what matters; a rest of it is removed by the next write.
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Never opens what an interrupted write has left, which may have other links or another owner. */
const create = (path: string, mode: number): Promise<FileHandle> =>
  open(path, "wx", mode).catch(async (error: unknown) => {
    if (!hasCode(error, "EEXIST")) throw error;
    await rm(path, { force: true });
    return open(path, "wx", mode);
  });

/** Makes a folder for its owner alone where there is none, and its parents. */
export function makeFolder(path: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
  // Not recursive: Node calls a read-only file system "no such file" when it may make parents.
  if (!existsSync(path)) mkdirSync(path, { mode: 0o700 });
  syncFolder(dirname(path));
}

/** Makes names that were added, changed or removed in the folder survive a power loss. */
export function syncFolder(folder: string): void {
  const descriptor = openSync(folder, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
