// Copies of an embedded store: one is made while a process may have it, and takes the store's place while none has.

import { Keys } from "#cluster/keys.ts";
import { type PoolRecords, isObjectKey } from "#cluster/pools-backup.ts";
import { encodeChanges, visitChanges } from "#journal/changes.ts";
import { folderDisk } from "#journal/disk.ts";
import { readInUse } from "#journal/read.ts";
import { replaceJournal } from "#journal/replace.ts";
import { BrokerError } from "#core/errors.ts";
import { formatCopyFile, newerCopy, parseCopyFile } from "#state/copy-file.ts";
import { KeptLines, linesOf } from "./lines.ts";
import { openFault } from "./opened-folder.ts";
import { WRITE_LIMIT_MS, readLines } from "./opened-journal.ts";
import { writeFault } from "./store-fault.ts";
import type { Kept } from "./state.ts";

const KIND = {
  kind: "copy of a cocoon-net store",
  format: 1,
  madeBy: "cocoon-net store backup",
};
/** More than are given between two copies: no revision of what the copy lacks is given a second time. */
const SKIPPED_REVISIONS = 1_000_000_000n;

export interface StoreCopy {
  /** RFC 3339, UTC. */
  readonly time: string;
  readonly kept: Kept;
}

/** Throws when the store cannot be read as a whole: a copy of yesterday is worth more than one of what is left. */
export async function copyStore(path: string, time: string): Promise<string> {
  const { condition, detail, kept } = await readStore(path);
  if (condition === "damaged" || condition === "missing")
    throw new BrokerError(
      "system-failure",
      `no copy was made of ${path}: ${condition === "missing" ? "no store is there" : `it is damaged: ${detail}`}`,
      { hint: "check the path; cocoon-net store restore loads an earlier backup" },
    );
  return formatCopy(kept, time);
}

const formatCopy = (kept: Kept, time: string): string =>
  formatCopyFile(KIND, { time, keys: kept.keys.size }, encodeChanges(allLines(kept)));

const ROOT = `${new Keys().root}/`;

/** Pools from etcd or Redis are saved as an embedded store, so every backup can be restored to every kind of store. */
export function copyOfPools(records: PoolRecords, time: string): string {
  const revision = 1n;
  const keys = new Map(
    records
      .entries()
      .map(([name, value]) => [ROOT + name, { entry: { key: ROOT + name, value, revision } }]),
  );
  return formatCopy({ revision, keys, sessions: new Map(), made: new Map() }, time);
}

export function poolsInCopy({ kept }: StoreCopy): PoolRecords {
  const records = new Map<string, string>();
  for (const [key, { entry }] of kept.keys) {
    const name = key.slice(ROOT.length);
    if (entry !== undefined && key.startsWith(ROOT) && isObjectKey(name))
      records.set(name, entry.value);
  }
  return records;
}

/** Throws `unsupported-version` for a copy of a later release, `invalid-config` for what is no whole copy; `path` is for messages. */
export function parseStoreCopy(bytes: Buffer, path: string): StoreCopy {
  const { about, from, to } = parseCopyFile<Pick<StoreCopy, "time">>(bytes, path, KIND);
  const kept = new KeptLines();
  visitChanges(bytes, from, to, (key, value) => {
    if (value !== undefined) kept.visit(key, bytes, value.start, value.end);
  });
  if (kept.isNewer) throw newerCopy(path, "it has lines that this release cannot read");
  return { time: about.time, kept };
}

/** How many keys the store has; undefined where it is damaged. */
export async function countKeys(path: string): Promise<number | undefined> {
  const { condition, kept } = await readStore(path);
  return condition === "damaged" ? undefined : kept.keys.size;
}

/** The caller holds the folder's lock. Resolves with where the store before is kept, if there was one. */
export async function replaceStore(
  path: string,
  { kept }: StoreCopy,
  trouble: (error: BrokerError) => void,
): Promise<string | undefined> {
  try {
    const {
      rest: { newest },
      kept: present,
    } = await readLines(folderDisk(path));
    const revision =
      (present.revision > kept.revision ? present.revision : kept.revision) + SKIPPED_REVISIONS;
    return await replaceJournal(path, {
      newest,
      first: () => allLines({ ...kept, revision }),
      limit: WRITE_LIMIT_MS,
      trouble: (error) => trouble(writeFault(error, path, false)),
    });
  } catch (error) {
    throw openFault(error, path);
  }
}

async function readStore(path: string) {
  try {
    return await readInUse(
      () => readLines(folderDisk(path)),
      ({ condition }) => condition === "damaged",
    );
  } catch (error) {
    throw openFault(error, path);
  }
}

const allLines = ({ revision, keys, sessions, made }: Kept) =>
  linesOf({ revision, keys, sessions, made, forgotten: [], log: [] });
