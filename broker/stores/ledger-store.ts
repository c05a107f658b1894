// The ledger in a journal: records as lines of JSON under their keys, on disk before any commit resolves.

import { BrokerError } from "#core/errors.ts";
import { type Change, recordKey } from "#core/ledger/record.ts";
import type { LedgerStore, LoadedLedger } from "#core/ports.ts";
import { within } from "#io/wait.ts";
import type { Change as Line } from "#journal/changes.ts";
import type { Disk } from "#journal/disk.ts";
import { Writer, type WriterOptions } from "#journal/writer.ts";
import { commitFault } from "./ledger-fault.ts";
import { type ReadLedger, UNSETTLED } from "./ledger-reading.ts";
import { encodeRecord } from "./record-codec.ts";

export interface LedgerOptions extends Pick<WriterOptions, "durability" | "trouble" | "fileBytes"> {
  /** Milliseconds after which a commit's disk counts as failed; 30 s unless given. */
  readonly limit?: number;
}

export const COMMIT_LIMIT_MS = 30_000;
/** How long closing waits for a disk that does not answer. */
const CLOSE_LIMIT_MS = 5_000;
/** Changes of one commit: every queue before the ledger is bounded, so more is a mistake. */
const MAX_CHANGES = 200_000;
/** Characters of a key: more than the core's parsers let through. */
const MAX_KEY = 1_024;

/** Goes on with the ledger that was read from the disk. `about`: how its errors call it. */
export function ledgerStore(
  disk: Disk,
  { ledger, rest, isLost }: ReadLedger,
  options: LedgerOptions & { readonly about: string },
): LedgerStore {
  const { about, limit = COMMIT_LIMIT_MS } = options;
  const unsettled = ledger.condition !== "missing" && ledger.condition !== "sound";
  const writer = new Writer({
    ...options,
    disk,
    rest,
    first: unsettled ? unsettledLines(ledger, isLost) : [],
    limit,
  });
  // What a killed process left to the kernel is on disk before anybody is answered from it. A refusal is told by the first commit.
  const begun = writer.commit([]).catch(() => undefined);
  let loaded: LoadedLedger | undefined = ledger;
  let settling: readonly Line[] = unsettled ? [{ key: UNSETTLED }] : [];
  let closed: BrokerError | undefined;
  return {
    async load(): Promise<LoadedLedger> {
      const found = loaded;
      // Handed over, not kept: 65,536 records are tens of megabytes.
      loaded = undefined;
      if (found === undefined)
        throw new BrokerError("internal", `the ledger ${about} was loaded before`);
      await begun;
      return found;
    },
    async commit(changes): Promise<void> {
      if (closed !== undefined) throw closed;
      try {
        await writer.commit([...linesOf(changes), ...settling]);
        settling = [];
      } catch (error) {
        throw commitFault(error, about);
      }
    },
    async [Symbol.asyncDispose](): Promise<void> {
      if (closed !== undefined) return;
      closed = new BrokerError("not-ready", `the ledger ${about} is closed`);
      await within(CLOSE_LIMIT_MS, writer.close(), () => undefined);
    },
  };
}

export function linesOf(changes: readonly Change[]): readonly Line[] {
  if (changes.length > MAX_CHANGES)
    throw new RangeError(`${changes.length} changes in one commit, at most ${MAX_CHANGES} fit`);
  return changes.map((change) => {
    const key = change.op === "put" ? recordKey(change.record) : change.key;
    if (key.length > MAX_KEY)
      throw new RangeError(`a key of ${key.length} characters, at most ${MAX_KEY} fit`);
    return change.op === "put" ? { key, value: encodeRecord(change.record) } : { key };
  });
}

/** Why the ledger is not settled, in the file that is made next; `anew`: with all that could be read of the one before. */
export function unsettledLines({ records, ...why }: LoadedLedger, anew: boolean): readonly Line[] {
  const kept = anew ? linesOf(records.map((record) => ({ op: "put", record }))) : [];
  return [...kept, { key: UNSETTLED, value: JSON.stringify(why) }];
}
