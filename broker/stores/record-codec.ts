// Ledger records as bytes: JSON with a version number first, read back by total functions that trust nothing.

import { type LedgerRecord, type RecordKey, recordKey } from "#core/ledger/record.ts";
import { isPolicyName } from "#core/policy/policy.ts";
import { readRow, rowOf } from "./record-row.ts";

const utf8 = new TextDecoder("utf-8", { fatal: true });

const VERSION = 1;
/**
 * A policy's name, then the parts of version 1. Release 0.3.0 cannot enforce a policy, and refuses a ledger with such a record.
 * It would ignore a further part, and open the VM.
 */
const WITH_POLICY = 2;

/** `newer`: nothing is wrong with it, as far as can be told, but that a later release wrote it. */
export type DecodedRecord =
  | { readonly record: LedgerRecord }
  | { readonly fault: string; readonly newer: boolean };

/** The record's kind is not among its parts: the key begins with it. */
export function encodeRecord(record: LedgerRecord): string {
  const policy = policyIn(record);
  return JSON.stringify(
    policy ? [WITH_POLICY, policy, ...rowOf(record)] : [VERSION, ...rowOf(record)],
  );
}

/**
 * Reads what is stored under `key`, from `start` up to `end` of the bytes. Never throws: bytes that are no record, a record
 * of an unknown version, or one that belongs under another key come back as a `fault` in words.
 */
export function decodeRecord(
  key: string,
  bytes: Buffer,
  start = 0,
  end: number = bytes.length,
): DecodedRecord {
  const parsed = parseJson(bytes, start, end);
  if (!Array.isArray(parsed)) return faulty("not a list that begins with a version");
  const row: readonly unknown[] = parsed;
  const [version] = row;
  if (version !== VERSION && version !== WITH_POLICY) {
    const newer = Number.isInteger(version) && Number(version) > WITH_POLICY;
    return { fault: `record version ${JSON.stringify(version)} is not known here`, newer };
  }
  const kind = key.slice(0, key.indexOf(" "));
  const record =
    version === VERSION ? readRow(kind, row) : withPolicy(readRow(kind, row.slice(1)), row[1]);
  if (record === undefined) return faulty(`not a record of version ${version}`);
  const expected: RecordKey = recordKey(record);
  return expected === key
    ? { record }
    : faulty(`the record belongs under ${JSON.stringify(expected)}`);
}

function policyIn(record: LedgerRecord): string | undefined {
  if (record.kind === "vm") return record.vm.policy;
  if (record.kind === "meta" && record.meta.name === "policies") return record.meta.value;
  return record.kind === "lease" ? record.lease.policy : undefined;
}

function withPolicy(record: LedgerRecord | undefined, policy: unknown): LedgerRecord | undefined {
  if (typeof policy !== "string" || !isPolicyName(policy)) return undefined;
  if (record?.kind === "meta" && record.meta.name === "policies") return record;
  if (record?.kind === "vm") return { ...record, vm: { ...record.vm, policy } };
  return record?.kind === "lease" ? { ...record, lease: { ...record.lease, policy } } : undefined;
}

const faulty = (fault: string): DecodedRecord => ({ fault, newer: false });

function parseJson(bytes: Buffer, start: number, end: number): unknown {
  try {
    const text = bytes.toString("utf8", start, end);
    // Malformed UTF-8 became U+FFFD: whether it did, or the text holds one itself, the strict decoder knows.
    return JSON.parse(text.includes("\uFFFD") ? utf8.decode(bytes.subarray(start, end)) : text);
  } catch {
    // Text that cannot be read is a fault of its record, told by the caller; there is nothing more to know about it.
    return undefined;
  }
}
