// Lays a node's set-up out in its parts, so that a changed record changes one small part. The parts joined are one JSON text, which
// earlier releases read too: a snapshot, then the later changes to `records`, and in the last part the closing brackets.

import { isDeepStrictEqual } from "node:util";
import { BrokerError } from "#core/errors.ts";
import type { Reservation } from "#core/ledger/reservations.ts";
import type { VmRecord } from "#core/ledger/vm-records.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import { MAX_VALUE } from "#cluster/store.ts";
import { MAX_PARTS, type StoredSetup, nameOfRecord } from "./stored-setup.ts";

/** Bytes of changes in one part. When the parts are full, a new snapshot replaces them. */
const MAX_CHANGES = 3_072;
/** Earlier releases skip a removal, so the first update after this time takes a new snapshot. */
const STALE: Millis = MINUTE;
const CLOSING = "]}";

type SetupRecord = Reservation | VmRecord;
type Settings = Omit<StoredSetup, "records">;

export class SetupParts {
  #settings = "";
  #records: ReadonlyMap<string, SetupRecord> = new Map();
  #snapshot: readonly string[] = [];
  #changes: string[] = [];
  #isEmpty = true;
  /** Removed since the snapshot. */
  readonly #removed = new Map<string, SetupRecord>();
  #snapshotDue: Millis = Infinity;

  /** Returns the text of every part. `now` never steps back. Throws `unsupported` if the records do not fit. */
  update(settings: Settings, all: readonly SetupRecord[], now: Millis): readonly string[] {
    const text = asciiJson(settings);
    const records = new Map(all.map((record) => [nameOfRecord(record), record]));
    const isCurrent = text === this.#settings && now < this.#snapshotDue;
    if (!isCurrent || !this.#appendChanges(records, now)) this.#takeSnapshot(text, all);
    this.#records = records;
    const parts = [...this.#snapshot, ...this.#changes];
    return Array.from(
      { length: MAX_PARTS },
      (_, part) => (parts[part] ?? "") + (part === MAX_PARTS - 1 ? CLOSING : ""),
    );
  }

  #takeSnapshot(settings: string, records: readonly SetupRecord[]): void {
    const text = `${settings.slice(0, -1)},"records":${asciiJson(records).slice(0, -1)}`;
    // If this fails, the next update must not append.
    this.#settings = "";
    if (text.length + CLOSING.length > MAX_PARTS * MAX_VALUE)
      throw new BrokerError("unsupported", "its reservations do not fit into the store", {
        hint: "keep a backup of this node with cocoon-net backup",
      });
    this.#snapshot = Array.from({ length: Math.ceil(text.length / MAX_VALUE) }, (_, part) =>
      text.slice(part * MAX_VALUE, (part + 1) * MAX_VALUE),
    );
    this.#settings = settings;
    this.#changes = [];
    this.#isEmpty = records.length === 0;
    this.#removed.clear();
    this.#snapshotDue = Infinity;
  }

  /** False if the changes need a snapshot. */
  #appendChanges(records: ReadonlyMap<string, SetupRecord>, now: Millis): boolean {
    for (const [name, record] of this.#records) {
      if (records.has(name)) continue;
      this.#removed.set(name, record);
      this.#snapshotDue = Math.min(this.#snapshotDue, now + STALE);
      if (!this.#append({ removed: name })) return false;
    }
    for (const [name, record] of records) {
      if (isDeepStrictEqual(this.#records.get(name), record)) continue;
      this.#removed.delete(name);
      // An earlier release would see two holders of an address or a MAC.
      if (this.#removed.values().some((old) => overlap(old, record))) return false;
      if (!this.#append(record)) return false;
    }
    if (this.#removed.size === 0) this.#snapshotDue = Infinity;
    return true;
  }

  #append(change: object): boolean {
    const text = (this.#isEmpty ? "" : ",") + asciiJson(change);
    this.#isEmpty = false;
    const last = this.#changes.at(-1);
    if (last !== undefined && last.length + text.length <= MAX_CHANGES)
      this.#changes[this.#changes.length - 1] = last + text;
    else this.#changes.push(text);
    return text.length <= MAX_VALUE && this.#snapshot.length + this.#changes.length < MAX_PARTS;
  }
}

function overlap(one: SetupRecord, other: SetupRecord): boolean {
  if ("ip" in one) return "ip" in other && one.ip === other.ip;
  return "macs" in other && one.macs.some((mac) => other.macs.includes(mac));
}

/** A part may end anywhere, so every character must be one byte. */
const asciiJson = (value: object): string =>
  JSON.stringify(value).replaceAll(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
