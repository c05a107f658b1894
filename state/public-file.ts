// Writes a file that other users' programs read, in a folder of its own.

import { chmod, mkdir, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { replaceFile } from "./replace-file.ts";

/** Replaces the file atomically. A new folder and a new file are readable by all, whatever the umask is. */
export async function replacePublicFile(path: string, text: string): Promise<void> {
  const folder = dirname(path);
  if ((await mkdir(folder, { recursive: true })) !== undefined) await chmod(folder, 0o755);
  await replaceFile(path, text, 0o644);
}

export const removePublicFile = (path: string): Promise<void> => rm(path, { force: true });
