// What a ledger's folder holds, read and left exactly as it is.

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { LedgerRecord } from "#core/ledger/record.ts";
import type { LoadedLedger } from "#core/ports.ts";
import { BrokerError } from "#core/errors.ts";
import { firstFew } from "#core/first-few.ts";
import { type Disk, folderDisk } from "#journal/disk.ts";
import { NewerJournal, type Rest, type VisitEntry, readInUse, readJournal } from "#journal/read.ts";
import { isOfJournal } from "#journal/replace.ts";
import { openFault, unknownFormat } from "./ledger-fault.ts";
import { decodeRecord } from "./record-codec.ts";

/** Faults that are told in words; the others are counted. */
const MAX_FAULTS_TOLD = 5;
/**
 * Says why a ledger was begun anew or lost its last write, until the first commit settles it. No record's key has this form.
 */
export const UNSETTLED = "unsettled";

/** Release 11a00a46 kept the ledger in this file. */
export const LMDB_FILE = "data.mdb";
/** Files that hold no current record: temporary files, and what LMDB and its migration leave behind. */
const LEFTOVER = /^(\..*|lost\+found|lock\.mdb|relaxed|data\.mdb\.migrated)$/;

const NOTHING = { rest: { files: [], unflushed: [], newest: 0 }, isLost: false };

export interface ReadLedger {
  readonly ledger: LoadedLedger;
  /** With what a writer goes on. */
  readonly rest: Rest;
  /** No file counts any more: the records are all that is left, and the next file begins with them. */
  readonly isLost: boolean;
  /** The records come from {@link LMDB_FILE}, and must be migrated before anything is written. */
  readonly isLmdb?: true;
}

/**
 * Every record that can be read, and whether that is all of them. A ledger that says of itself that it is not settled is
 * `torn` or `damaged` as it was when that was written.
 * Throws `unsupported-version` when the one fault is that a later release wrote it.
 */
export async function readLedger(path: string): Promise<ReadLedger> {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) return { ledger: { condition: "missing", records: [] }, ...NOTHING };
  if (!found.isDirectory()) {
    const detail = "a file where the ledger's folder belongs";
    return { ledger: { condition: "damaged", records: [], detail }, ...NOTHING, isLost: true };
  }
  const names = readdirSync(path);
  const journal = await readLedgerOn(folderDisk(path)).catch((error: unknown) => {
    throw error instanceof NewerJournal ? newerLedger(path, error) : error;
  });
  if (names.includes(LMDB_FILE)) {
    const { readLmdbLedger } = await import("./lmdb-ledger.ts");
    const ledger = await readLmdbLedger(join(path, LMDB_FILE), journal.ledger);
    return ledger === undefined ? journal : { ...journal, ledger, isLmdb: true };
  }
  const unknown = names.some(isOfJournal) ? undefined : names.find((name) => !LEFTOVER.test(name));
  if (unknown !== undefined)
    throw unknownFormat(path, `it holds ${JSON.stringify(unknown)} and no journal`);
  return journal;
}

/** {@link readLedger} while a broker may write. Throws a BrokerError that names the path. */
export async function readServedLedger(path: string): Promise<ReadLedger> {
  try {
    return await readInUse(
      () => readLedger(path),
      ({ ledger }) => ledger.condition === "damaged",
    );
  } catch (error) {
    throw openFault(error, path);
  }
}

export async function readLedgerOn(disk: Disk): Promise<ReadLedger> {
  const entries = new Entries();
  const { condition, detail, rest } = await readJournal(disk, entries.visit);
  const { records, faults, newer, unsettled } = entries;
  if (faults.length > 0 && faults.length === newer)
    throw new NewerJournal(`${newer} of its records cannot be read here: ${tell(faults)}`);
  if (condition === "damaged" || faults.length > 0) {
    const all = detail === undefined ? faults : [detail, ...faults];
    const { newest } = rest;
    return {
      ledger: { condition: "damaged", records, detail: tell(all) },
      rest: { files: [], unflushed: [], newest },
      isLost: true,
    };
  }
  if (unsettled !== undefined) return { ledger: { ...unsettled, records }, rest, isLost: false };
  if (detail !== undefined) return { ledger: { condition, records, detail }, rest, isLost: false };
  return {
    ledger: { condition: records.length === 0 ? "missing" : "sound", records },
    rest,
    isLost: false,
  };
}

class Entries {
  readonly records: LedgerRecord[] = [];
  readonly faults: string[] = [];
  /** How many of the faults are records of a later release. */
  newer = 0;
  unsettled: Unsettled | undefined;

  readonly visit: VisitEntry = (key, bytes, start, end) => {
    if (key === UNSETTLED) {
      // The journal's checksum says that we wrote it.
      this.unsettled = JSON.parse(bytes.toString("utf8", start, end));
      return;
    }
    const decoded = decodeRecord(key, bytes, start, end);
    if ("record" in decoded) {
      this.records.push(decoded.record);
      return;
    }
    if (decoded.newer) this.newer += 1;
    this.faults.push(`record ${JSON.stringify(key)}: ${decoded.fault}`);
  };
}

const tell = (faults: readonly string[]): string => firstFew(faults, MAX_FAULTS_TOLD).join("; ");

type Unsettled = Pick<LoadedLedger, "condition" | "detail" | "aside">;

/** Going on would put it aside as damaged, and with it the leases that this release cannot read. */
const newerLedger = (path: string, { message }: NewerJournal): BrokerError =>
  new BrokerError(
    "unsupported-version",
    `the ledger ${path} was written by a later release: ${message}`,
    {
      hint: "install that release again; to stay with this one, stop the broker, move the folder away and start it: it rebuilds the ledger from leases.json and the addresses in use",
    },
  );
