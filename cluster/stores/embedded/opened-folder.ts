// The folder of an embedded store while this process has it.

import { join } from "node:path";
import type { StoreSurroundings } from "#cluster/store.ts";
import { BrokerError } from "#core/errors.ts";
import { folderDisk } from "#journal/disk.ts";
import { NewerJournal } from "#journal/read.ts";
import { takeInstanceLock } from "#state/instance-lock.ts";
import { makeFolder } from "#state/replace-file.ts";
import { type OpenedJournal, openJournal } from "./opened-journal.ts";
import { writeFault } from "./store-fault.ts";

const holder = {
  name: "another process",
  hint: "an embedded store belongs to one process: stop the other process, or choose another path",
};

/** Makes the folder where there is none. `already-running` names the process that has it. */
export function lockFolder(path: string): Disposable {
  makeFolder(path);
  return takeInstanceLock(join(path, "lock"), holder);
}

/** Throws a BrokerError, as {@link lockFolder} does. */
export async function openFolder(
  path: string,
  surroundings: StoreSurroundings,
): Promise<OpenedJournal> {
  await using opening = new AsyncDisposableStack();
  try {
    opening.use(lockFolder(path));
    const opened = opening.use(await openJournal(folderDisk(path), { ...surroundings, path }));
    const all = opening.move();
    return { ...opened, [Symbol.asyncDispose]: () => all.disposeAsync() };
  } catch (error) {
    throw openFault(error, path);
  }
}

export function openFault(thrown: unknown, path: string): BrokerError {
  if (thrown instanceof BrokerError) return thrown;
  if (!(thrown instanceof NewerJournal)) return writeFault(thrown, path, false);
  return new BrokerError(
    "unsupported-version",
    `cannot read the store ${path}: ${thrown.message}`,
    {
      hint: "install the release that wrote it, or a later one",
      cause: thrown,
    },
  );
}
