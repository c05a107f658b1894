// Conflists in the runtime's configuration folder: written atomically, compared, and removed only if they are ours.

import { statSync } from "node:fs";
import { mkdir, open, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";
import { isJsonObject } from "#core/written-values.ts";
import { decodeText } from "#state/decode-text.ts";
import { readBytes } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import { type MergedConflist, withAdditions } from "./additions.ts";
import { removeBootGate } from "./boot-gate.ts";
import { type Conflist, containerNetwork } from "./conflist.ts";

/** Not secret, and read by tools that do not run as root. */
const FILE_MODE = 0o644;
/** Far more than a runtime is ever given; the folder is others' too. */
export const MAX_CONFLIST_BYTES = 1_048_576;
/** An editor that saves in place leaves the file incomplete for a moment. */
const SAVE_MILLISECONDS = 200;
/** How often a write starts again because another program has changed the file. */
const MAX_ATTEMPTS = 5;

/** The parsed content of the conflist's file; undefined when the file is missing or is not JSON. */
export async function readConflist(
  folder: string,
  { fileName }: Pick<Conflist, "fileName">,
): Promise<unknown> {
  const bytes = await readSaved(join(folder, fileName));
  return bytes === undefined ? undefined : parseJson(decodeText(bytes));
}

/**
 * Puts the conflist in its place; the folder is made when it is missing. Additions that were saved since the conflist was
 * built are kept. Throws a BrokerError (`system-failure`).
 */
export async function writeConflist(folder: string, conflist: MergedConflist): Promise<void> {
  const path = join(folder, conflist.fileName);
  try {
    await mkdir(folder, { recursive: true, mode: 0o755 });
    for (let attempt = 1; ; attempt++) {
      try {
        return await replaceUnlessEdited(path, conflist);
      } catch (thrown) {
        if (!(thrown instanceof EditedMeanwhile) || attempt === MAX_ATTEMPTS) throw thrown;
      }
    }
  } catch (thrown) {
    throw failure("write", path, thrown);
  }
}

class EditedMeanwhile extends Error {}

async function replaceUnlessEdited(path: string, conflist: MergedConflist): Promise<void> {
  const version = versionOf(path);
  const before = await readSaved(path);
  const existing = before === undefined ? undefined : parseJson(decodeText(before));
  const isOurs = describes(existing, conflist.network);
  // An operator's additions cannot be kept from a file with a syntax error or another network's name.
  if (before?.length && !isOurs) await replaceFile(`${path}.invalid`, [before], FILE_MODE);
  const { text } =
    isOurs && conflist.generated ? withAdditions(conflist.generated, existing) : conflist;
  // Runtimes read only .conf, .conflist and .json: the temporary file, which ends in .new, is none of theirs.
  await replaceFile(path, text, FILE_MODE, () => {
    if (versionOf(path) !== version) throw new EditedMeanwhile("another program keeps changing it");
  });
}

/** Changes whenever the file is written or replaced. */
function versionOf(path: string): string | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  return found && `${found.ino} ${found.size} ${found.ctimeNs}`;
}

/** Reads once more if the file is not JSON, because it may be half saved. */
async function readSaved(path: string): Promise<Buffer | undefined> {
  const bytes = await read(path);
  if (bytes === undefined || parseJson(decodeText(bytes)) !== undefined) return bytes;
  await delay(SAVE_MILLISECONDS);
  return (await read(path)) ?? bytes;
}

/** Whether the file is missing or says something else than the conflist; blanks and the order of keys do not count. */
export async function conflistDiffers(folder: string, conflist: Conflist): Promise<boolean> {
  const content = await read(join(folder, conflist.fileName));
  if (content === undefined) return true;
  // Runtimes read only UTF-8 without a byte order mark, so any other encoding differs.
  const found = parseJson(content.toString());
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
  if (fileName === containerNetwork.fileName)
    await removeBootGate(folder).catch((thrown: unknown) => {
      throw failure("remove", path, thrown);
    });
  const content = await read(path);
  if (content === undefined) return "missing";
  const found = parseJson(decodeText(content));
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

async function read(path: string): Promise<Buffer | undefined> {
  try {
    return await readBytes(path, MAX_CONFLIST_BYTES);
  } catch (thrown) {
    throw failure("read", path, thrown);
  }
}

const describes = (content: unknown, network: string): boolean =>
  isJsonObject(content) && content["name"] === network;

function failure(action: string, path: string, thrown: unknown): BrokerError {
  const message = `cannot ${action} the CNI configuration ${path}: ${toBrokerError(thrown).message}`;
  const hint =
    "check owner, mode and free space of the folder, or name another one with --cni-conf-dir";
  return new BrokerError("system-failure", message, { hint, cause: thrown });
}
