// The ledger's folder: made, read, and put aside when it cannot be trusted.

import { existsSync, renameSync } from "node:fs";
import { join } from "node:path";
import type { LedgerRecord } from "#core/ledger/record.ts";
import type { LedgerStore } from "#core/ports.ts";
import { folderDisk } from "#journal/disk.ts";
import { keepAside, replaceJournal } from "#journal/replace.ts";
import { makeFolder, syncFolder } from "#state/replace-file.ts";
import { openFault } from "./ledger-fault.ts";
import { LMDB_FILE, type ReadLedger, readLedger } from "./ledger-reading.ts";
import {
  COMMIT_LIMIT_MS,
  type LedgerOptions,
  ledgerStore,
  linesOf,
  unsettledLines,
} from "./ledger-store.ts";

/**
 * Opens the ledger at `path`; its folder is made when it is missing (mode 0700), its parents too. A damaged one is kept as
 * `<path>.damaged-<time>`, and its folder gone on with from what could be read. A torn or damaged ledger is reported as such
 * at every start until its first commit, which must therefore carry all that was found out about addresses in use.
 * Throws a BrokerError (`permission-denied`, `system-failure`, `unsupported-version`) that names the path and the next step.
 */
export async function openLedger(path: string, options: LedgerOptions): Promise<LedgerStore> {
  try {
    let found = await readLedger(path);
    if (found.isLmdb === true) found = await migrate(path, found, options);
    else retireLmdbFile(path);
    const aside = found.isLost ? keepAside(path, "damaged") : undefined;
    makeFolder(path);
    const ledger = aside === undefined ? found.ledger : { ...found.ledger, aside };
    return ledgerStore(folderDisk(path), { ...found, ledger }, { ...options, about: path });
  } catch (error) {
    throw openFault(error, path);
  }
}

/**
 * Puts `records` in the place of the ledger at `path`, which no broker uses meanwhile; whoever is cut off leaves the one or the
 * other. Resolves with the folder in which the ledger before is kept, if there was one. The broker that starts on the new one
 * looks at the addresses in use before it gives any; `detail` tells it why.
 */
export async function replaceLedger(
  path: string,
  records: readonly LedgerRecord[],
  { detail, trouble }: { readonly detail: string } & Pick<LedgerOptions, "trouble">,
): Promise<string | undefined> {
  try {
    const { newest } = (await readLedger(path)).rest;
    const replaced = await replaceJournal(path, {
      newest,
      first: (aside) =>
        unsettledLines(
          { condition: "restored", records, detail, ...(aside === undefined ? {} : { aside }) },
          true,
        ),
      limit: COMMIT_LIMIT_MS,
      trouble,
    });
    retireLmdbFile(path);
    return replaced;
  } catch (error) {
    throw openFault(error, path);
  }
}

/** The LMDB file is retired only when the journal is durable. After a kill before that, the next start migrates again. */
async function migrate(
  path: string,
  { ledger, rest }: ReadLedger,
  { trouble }: LedgerOptions,
): Promise<ReadLedger> {
  const lines =
    ledger.condition === "damaged"
      ? unsettledLines(ledger, true)
      : linesOf(ledger.records.map((record) => ({ op: "put", record })));
  await replaceJournal(path, {
    newest: rest.newest,
    first: () => lines,
    limit: COMMIT_LIMIT_MS,
    trouble,
  });
  retireLmdbFile(path);
  return readLedger(path);
}

/** Under its own name, release 11a00a46 would trust the outdated file after a downgrade. */
function retireLmdbFile(path: string): void {
  const file = join(path, LMDB_FILE);
  if (!existsSync(file)) return;
  renameSync(file, `${file}.migrated`);
  syncFolder(path);
}
