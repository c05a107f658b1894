// leases.json: written whole and atomically, read tolerantly, since the Go version and people write it too.

import { createHash, hash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { BrokerError, asError, toBrokerError } from "#core/errors.ts";
import { FAR_EXPIRY } from "#core/limits.ts";
import type { Mirror, MirrorEntry } from "#core/ports.ts";
import type { Millis } from "#core/time.ts";
import { type Steps, inSteps } from "#core/in-steps.ts";
import { readBytes } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import { decodeMirror, mirrorText } from "./mirror-rows.ts";

const MODE = 0o600;
/** A row is about 90 bytes; 32 MiB are five times the rows of the largest pool. */
const MAX_BYTES = 32 * 1_024 * 1_024;

export interface MirrorOptions {
  /** The file; its folder must exist. */
  readonly path: string;
  /** How far the wall clock, which the file's other readers go by, is ahead of the ledger's. */
  readonly ahead: () => Millis;
  /** Told of what a `read` left out, in words: rows that are no lease, or that the file is no list at all. */
  readonly trouble: (faults: readonly string[]) => void;
}

/**
 * The mirror. A file that cannot be opened throws a BrokerError; one that is damaged reads as its good rows (possibly
 * none), and `trouble` hears of the others when they are asked for: a broken mirror must not keep the ledger from serving.
 */
export function openMirror({ path, ahead, trouble }: MirrorOptions): Mirror {
  // What is asked for its digest is mostly written next: 65,536 rows are not made into text twice.
  let made: (Made & { readonly of: readonly MirrorEntry[] }) | undefined;
  // Others are answered while the rows are made.
  const make = async (entries: readonly MirrorEntry[]): Promise<Made> =>
    made?.of === entries ? made : inSteps(makeText(moved(entries, ahead())), nextTurn);
  return {
    async read() {
      const bytes = await contentOf(path);
      if (bytes === undefined) return undefined;
      if (bytes instanceof Error) {
        trouble([bytes.message]);
        return { path, digest: "", entries: [], damaged: true };
      }
      let rows: Rows | undefined;
      // Most files are our own and known by their digest: 65,536 rows are not read for nothing.
      const read = () => (rows ??= readRows(bytes, trouble));
      return {
        path,
        digest: hash("sha256", bytes),
        get entries() {
          return moved(read().entries, -ahead());
        },
        get damaged() {
          return read().faults.length > 0;
        },
      };
    },
    async digest(entries) {
      made = { of: entries, ...(await make(entries)) };
      return made.digest;
    },
    async write(entries) {
      const { pieces, digest } = await make(entries);
      made = undefined;
      try {
        await replaceFile(path, pieces, MODE);
      } catch (thrown) {
        throw writeFault(path, thrown);
      }
      return digest;
    },
  };
}

/** Containers' rows end at one fixed time, whatever the clock says. */
const moved = (entries: readonly MirrorEntry[], by: Millis): readonly MirrorEntry[] =>
  by === 0
    ? entries
    : entries.map((row) => (row.expiry === FAR_EXPIRY ? row : { ...row, expiry: row.expiry + by }));

interface Made {
  readonly pieces: readonly Buffer[];
  readonly digest: string;
}

function* makeText(entries: readonly MirrorEntry[]): Steps<Made> {
  const pieces = yield* mirrorText(entries);
  const digest = createHash("sha256");
  for (const piece of pieces) {
    digest.update(piece);
    yield;
  }
  return { pieces, digest: digest.digest("hex") };
}

type Rows = ReturnType<typeof decodeMirror>;

function readRows(bytes: Buffer, trouble: MirrorOptions["trouble"]): Rows {
  const rows = decodeMirror(bytes);
  if (rows.faults.length > 0) trouble(rows.faults);
  return rows;
}

/** What can be no list of leases, or cannot be read, counts as a damaged one: the next write puts a file in its place. */
const contentOf = (path: string): Promise<Buffer | Error | undefined> =>
  readBytes(path, MAX_BYTES).catch(asError);

function writeFault(path: string, thrown: unknown): BrokerError {
  const reason = toBrokerError(thrown).message;
  const hint = `check owner, mode and free space of ${path} and its folder; the ledger itself is not affected`;
  return new BrokerError("system-failure", `cannot write the lease file ${path}: ${reason}`, {
    hint,
    cause: thrown,
  });
}
