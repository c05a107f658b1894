// The history on disk: each stream is a numbered series of small files of JSON lines. The oldest file goes first.

import { appendFile, mkdir, readdir, rm, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { unlessMissing } from "#core/errors.ts";
import { DAY, type Millis } from "#core/time.ts";
import { readBounded } from "#state/read-bounded.ts";

/** Each stream's part of the size limit. `excess` takes what one client produces beyond its budget. */
export const SHARES = { holdings: 7 / 16, events: 6 / 16, excess: 2 / 16, use: 1 / 16 } as const;
export type Stream = keyof typeof SHARES;

/** A reader parses one file without yielding, so this bounds how long a request can wait for it. */
const SEGMENT_BYTES = 128 * 1024;
/** The last free bytes of the disk are left to the ledger. */
const LEDGER_RESERVE = 16 * 1024 * 1024;

export interface Retention {
  readonly folder: string;
  readonly maxBytes: number;
  readonly maxAge: Millis;
}

export interface Segment {
  readonly path: string;
  readonly number: number;
  size: number;
  /** No entry in the file is newer. */
  written: Millis;
}

/** Oldest first. */
export async function listSegments(folder: string, stream: Stream): Promise<Segment[]> {
  const segments: Segment[] = [];
  for (const name of (await readdir(folder).catch(unlessMissing)) ?? []) {
    const [, prefix, number] = /^([a-z]+)-(\d+)\.jsonl$/.exec(name) ?? [];
    if (prefix !== stream) continue;
    const path = join(folder, name);
    // One call at a time: commits use the same thread pool.
    const found = await stat(path).catch(unlessMissing);
    if (found?.isFile() === true)
      segments.push({ path, number: Number(number), size: found.size, written: found.mtimeMs });
  }
  return segments.sort((one, other) => one.number - other.number);
}

/** A file that was pruned meanwhile has no lines. */
export const readLines = async ({ path }: Segment): Promise<readonly string[]> =>
  ((await readBounded(path, 64 * SEGMENT_BYTES)) ?? "").split("\n");

export class SegmentWriter {
  readonly #retention: Retention;
  readonly #stream: Stream;
  /** Undefined until the folder is read, and again after a failure. */
  #segments: Segment[] | undefined;

  constructor(retention: Retention, stream: Stream) {
    this.#retention = retention;
    this.#stream = stream;
  }

  /** Appends without fsync, and removes files beyond the limits. One call at a time. */
  async append(entries: readonly object[], now: Millis): Promise<void> {
    const { folder, maxBytes } = this.#retention;
    const segments = this.#segments ?? (await listSegments(folder, this.#stream));
    this.#segments = undefined;
    const fileLimit = Math.min(SEGMENT_BYTES, (maxBytes * SHARES[this.#stream]) / 8);
    for (let next = 0; next < entries.length;) {
      // The leading line break ends a line that a crash cut short.
      let text = "\n";
      while (next < entries.length && text.length < fileLimit / 2)
        text += `${JSON.stringify(entries[next++])}\n`;
      const bytes = Buffer.from(text);
      let last = segments.at(-1);
      if (
        last === undefined ||
        last.size + bytes.length > fileLimit ||
        !isSameDay(last.written, now)
      ) {
        last = await this.#begin((last?.number ?? 0) + 1);
        segments.push(last);
      }
      last.size += bytes.length;
      last.written = now;
      await this.#prune(segments, now);
      await appendFile(last.path, bytes, { mode: 0o600 });
    }
    await this.#prune(segments, now);
    this.#segments = segments;
  }

  async #begin(number: number): Promise<Segment> {
    const { folder } = this.#retention;
    const { bavail, bsize } = await statfs(dirname(folder));
    if (bavail * bsize < LEDGER_RESERVE)
      throw new Error("the disk is nearly full, and the rest is left to the ledger");
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const name = `${this.#stream}-${String(number).padStart(8, "0")}.jsonl`;
    return { path: join(folder, name), number, size: 0, written: 0 };
  }

  async #prune(segments: Segment[], now: Millis): Promise<void> {
    const { maxBytes, maxAge } = this.#retention;
    let total = segments.reduce((sum, { size }) => sum + size, 0);
    for (let oldest = segments[0]; oldest !== undefined; oldest = segments[0]) {
      if (total <= maxBytes * SHARES[this.#stream] && oldest.written >= now - maxAge) return;
      await rm(oldest.path, { force: true });
      total -= oldest.size;
      segments.shift();
    }
  }
}

const isSameDay = (one: Millis, other: Millis): boolean =>
  Math.floor(one / DAY) === Math.floor(other / DAY);
