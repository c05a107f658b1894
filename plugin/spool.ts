// Keeps a DEL that no broker took: a file that is on the disk, name and content, before the runtime hears of success.
import { EEXIST, ENOENT, type Host, HostError } from "./host.ts";
import type { Stamp } from "./request.ts";
import { writeAll } from "./stream.ts";

const BOOTTIME_DIGITS = 20;
/** What a broker's state folder holds: the releases, pool.json, and the lock once a broker has run. */
const FOLDER = "/spool";
const LOCK = "/broker.lock";
const POOL_FILE = "/pool.json";
const RANDOM_BYTES = 8;

/**
 * Writes the request as `<boottime>-<pid>-<random>.json`; names sort by the time of the call. The broker takes a name
 * without `.json` at its end for unfinished work. Throws HostError, with nothing left behind, also for a folder that is no
 * broker's: a release that nobody reads would be lost, and a conf must not make root write anywhere.
 */
export function spoolRelease(host: Host, folder: string, stamp: Stamp, body: string): void {
  const name = `${stamp.boottime.padStart(BOOTTIME_DIGITS, "0")}-${host.processId()}-${host.randomHex(RANDOM_BYTES)}.json`;
  const path = `${folder}/${name}`;
  const unfinished = `${path}.tmp`;
  const folderDescriptor = openSpool(host, folder);
  try {
    writeDurably(host, unfinished, body);
    try {
      host.rename(unfinished, path);
    } catch (error) {
      removeUnfinished(host, unfinished);
      throw error;
    }
    host.sync(folderDescriptor);
  } finally {
    host.close(folderDescriptor);
  }
}

/** Makes the folder itself where it is missing, but never its parent. */
function openSpool(host: Host, path: string): number {
  const folder = path.endsWith("/") ? path.slice(0, -1) : path;
  if (!folder.endsWith(FOLDER))
    throw new HostError("find a broker's spool folder at", folder, ENOENT);
  const state = folder.slice(0, -FOLDER.length);
  try {
    host.identity(state + LOCK);
  } catch (error) {
    if (!(error instanceof HostError) || error.errno !== ENOENT) throw error;
    host.identity(state + POOL_FILE);
  }
  try {
    return host.openFolder(folder);
  } catch (error) {
    if (!(error instanceof HostError) || error.errno !== ENOENT) throw error;
  }
  const parent = host.openFolder(state || "/");
  try {
    host.makeFolder(folder);
    host.sync(parent);
  } catch (error) {
    if (!(error instanceof HostError) || error.errno !== EEXIST) throw error;
  } finally {
    host.close(parent);
  }
  return host.openFolder(folder);
}

function writeDurably(host: Host, path: string, body: string): void {
  const descriptor = host.createFile(path);
  try {
    writeAll(host, descriptor, body);
    host.sync(descriptor);
  } catch (error) {
    removeUnfinished(host, path);
    throw error;
  } finally {
    host.close(descriptor);
  }
}

/** The failure that led here is the one to report; a remainder is harmless, for the broker ignores and clears it. */
function removeUnfinished(host: Host, path: string): void {
  try {
    host.remove(path);
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
  }
}
