// When the ledger's records end by themselves: leases and tombstones, found by their time without a scan.

import { type Deadline, Deadlines } from "./deadline-heap.ts";
import { type LedgerRecord, type RecordKey, recordKey } from "./record.ts";
import type { Millis } from "#core/time.ts";

/** Stale deadlines allowed beside the live ones before the heap is built anew. */
const DEADLINE_SLACK = 4_096;

/** A record that is changed or gone leaves its deadline behind, which is dropped when it comes up; {@link trim} bounds them. */
export class Expiry {
  readonly #deadlines = new Deadlines<RecordKey>();

  add(key: RecordKey, until: Millis): void {
    this.#deadlines.add(until, key);
  }

  /** The earliest moment at which a record may end; some other change may have overtaken it. */
  next(): Millis | undefined {
    return this.#deadlines.next();
  }

  /** The records whose time is over at `now`, at most `limit`, each once. `find` answers with what a key stands for now. */
  due(
    now: Millis,
    limit: number,
    find: (key: RecordKey) => LedgerRecord | undefined,
  ): readonly LedgerRecord[] {
    // By their keys: one that was changed and undone has more than one deadline.
    const due = new Map<RecordKey, LedgerRecord>();
    const taken: Deadline<RecordKey>[] = [];
    while (due.size < limit) {
      const deadline = this.#deadlines.take(now);
      if (deadline === undefined) break;
      const record = find(deadline.key);
      // Each change adds the record's new deadline, so a stale one is never needed.
      if (record === undefined || untilOf(record) !== deadline.at || due.has(deadline.key))
        continue;
      due.set(deadline.key, record);
      taken.push(deadline);
    }
    for (const { at, key } of taken) this.#deadlines.add(at, key);
    return [...due.values()];
  }

  /** Bounds the stale deadlines: at most as many as there are records, and {@link DEADLINE_SLACK} more. */
  trim(size: number, records: () => Iterable<LedgerRecord>): void {
    if (this.#deadlines.size <= 2 * size + DEADLINE_SLACK) return;
    this.#deadlines.clear();
    for (const record of records()) {
      const until = untilOf(record);
      if (until !== undefined) this.add(recordKey(record), until);
    }
  }
}

function untilOf(record: LedgerRecord): Millis | undefined {
  if (record.kind === "lease") return record.lease.until;
  return record.kind === "tombstone" ? record.tombstone.until : undefined;
}
