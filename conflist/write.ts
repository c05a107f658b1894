// Conflists in the runtime's configuration folder: written atomically, compared, and removed only if they are ours.

import { mkdir, open, rm } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { readBounded } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import type { Conflist } from "./conflist.ts";

/** Not secret, and read by tools that do not run as root. */
const FILE_MODE = 0o644;
/** Far more than a runtime is ever given; the folder is others' too. */
export const MAX_CONFLIST_BYTES = 1_048_576;

/** Puts the conflist in its place; the folder is made when it is missing. Throws a BrokerError (`system-failure`). */
export async function writeConflist(folder: string, conflist: Conflist): Promise<void> {
  const path = join(folder, conflist.fileName);
  try {
    await mkdir(folder, { recursive: true, mode: 0o755 });
    // Runtimes read only .conf, .conflist and .json: the temporary file, which ends in .new, is none of theirs.
    await replaceFile(path, conflist.text, FILE_MODE);
  } catch (thrown) {
    throw failure("write", path, thrown);
  }
}

/** Whether the file is missing or says something else than the conflist; blanks and the order of keys do not count. */
export async function conflistDiffers(folder: string, conflist: Conflist): Promise<boolean> {
  const content = await readText(join(folder, conflist.fileName));
  if (content === undefined) return true;
  const found = parse(content);
  return found === undefined || !isDeepStrictEqual(found, JSON.parse(conflist.text));
}

/**
 * Removes the file of that name, unless it describes another network than ours: then it is somebody else's and stays.
 */
export async function removeConflist(
  folder: string,
  { fileName, network }: Pick<Conflist, "fileName" | "network">,
): Promise<"removed" | "missing" | "foreign"> {
  const path = join(folder, fileName);
  const content = await readText(path);
  if (content === undefined) return "missing";
  const found = parse(content);
  if (typeof found === "object" && found !== null && "name" in found && found.name !== network)
    return "foreign";
  try {
    await rm(path, { force: true });
    await using entries = await open(folder, "r");
    await entries.sync();
    return "removed";
  } catch (thrown) {
    throw failure("remove", path, thrown);
  }
}

async function readText(path: string): Promise<string | undefined> {
  try {
    return await readBounded(path, MAX_CONFLIST_BYTES);
  } catch (thrown) {
    throw failure("read", path, thrown);
  }
}

/** `undefined` for text that is not JSON: a conflist of ours that was damaged. */
function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function failure(action: string, path: string, thrown: unknown): BrokerError {
  const message = `cannot ${action} the CNI configuration ${path}: ${toBrokerError(thrown).message}`;
  const hint =
    "check owner, mode and free space of the folder, or name another one with --cni-conf-dir";
  return new BrokerError("system-failure", message, { hint, cause: thrown });
}
