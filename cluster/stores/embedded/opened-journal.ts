// An embedded store on its disk: the state that was read from the journal, and the writer that goes on with both.

import type { StoreSurroundings } from "#cluster/store.ts";
import { BrokerError } from "#core/errors.ts";
import { within } from "#io/wait.ts";
import type { Disk } from "#journal/disk.ts";
import { NewerJournal, readJournal } from "#journal/read.ts";
import { Writer, type WriterOptions } from "#journal/writer.ts";
import { GroupWriter } from "./group-writer.ts";
import { KeptLines, revisionLine } from "./lines.ts";
import { State } from "./state.ts";
import { writeFault } from "./store-fault.ts";

/** Milliseconds after which a disk that does not answer counts as failed. */
export const WRITE_LIMIT_MS = 10_000;
/** How long closing waits for one. */
const CLOSE_LIMIT_MS = 5_000;
/** All wait while a file is begun, and 200 claims a second fill nearly a mebibyte. */
const FILE_BYTES = 4 * 1_024 * 1_024;
/** More revisions than one write gives. */
const REVISIONS_OF_A_WRITE = 10_000n;

export interface OpenedJournal extends AsyncDisposable {
  readonly state: State;
  readonly writer: GroupWriter;
}

export interface JournalOptions
  extends
    StoreSurroundings,
    Partial<Pick<WriterOptions, "fileBytes" | "mergeFrom" | "retryAfter">> {
  /** How errors call the store. */
  readonly path: string;
}

/** Throws a BrokerError, or what the disk says. */
export async function openJournal(disk: Disk, options: JournalOptions): Promise<OpenedJournal> {
  const { path, clock, trouble } = options;
  const { kept, rest, first } = await readKept(disk, path);
  const journal = new Writer({
    fileBytes: FILE_BYTES,
    ...options,
    disk,
    rest,
    first,
    durability: "sync",
    limit: WRITE_LIMIT_MS,
    trouble: (error) => trouble(writeFault(error, path, false)),
  });
  const state = new State(kept, clock.boottime());
  const writer = new GroupWriter({ state, journal, path, clock, trouble });
  const close = () => within(CLOSE_LIMIT_MS, writer.close(), () => undefined);
  try {
    // What a killed process left to the kernel is on disk before anybody sees it.
    await journal.commit([]);
  } catch (error) {
    await close().catch(() => undefined);
    throw error;
  }
  return { state, writer, [Symbol.asyncDispose]: close };
}

/** Throws a {@link NewerJournal}, or what the disk says. */
export async function readLines(disk: Disk) {
  const kept = new KeptLines();
  const reading = await readJournal(disk, kept.visit);
  if (kept.isNewer) throw new NewerJournal("it has lines of a later release");
  return { ...reading, kept };
}

async function readKept(disk: Disk, path: string) {
  const { condition, detail = "", rest, kept } = await readLines(disk);
  if (condition === "damaged")
    throw new BrokerError("store-refused", `the store ${path} is damaged: ${detail}`, {
      hint: "restore a backup, or move the store away to start with an empty one",
    });
  // If the disk changed the last write later, somebody has been given its revisions.
  if (condition === "torn") kept.revision += REVISIONS_OF_A_WRITE;
  // Nothing may be written before the first table of contents, or a process killed there would leave what looks damaged.
  const first = condition === "torn" ? [revisionLine(kept.revision)] : [];
  return { kept, rest, first };
}
