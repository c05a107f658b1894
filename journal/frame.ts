// One frame of a journal: what one flush wrote, checked as a whole. docs/architecture.md has the format.

import { crc32 } from "node:zlib";

/** Bytes before the body: length, CRC-32 of all that follows it, mark, index, flushed. */
export const HEADER_BYTES = 24;
const CHECKED_FROM = 8;
const MARK_AT = 8;
const INDEX_AT = 16;
const FLUSHED_AT = 20;
/** Begins with a control character, which no body holds: a mark is found where a frame is, and nowhere else. */
const MAGIC = Buffer.from("\u0001CNJ");
const MARK_BYTES = 8;

export interface Frame {
  /** The frame's number in its file, from 0. */
  readonly index: number;
  /** So many frames of the file were on disk for certain when this one was written. */
  readonly flushed: number;
  /** Where its body begins and ends in the file. */
  readonly start: number;
  readonly end: number;
}

/** What every frame of a file bears: bytes of another file never count. */
export function markOf(file: number): Buffer {
  const mark = Buffer.alloc(MARK_BYTES);
  MAGIC.copy(mark);
  mark.writeUInt32LE(file, MAGIC.length);
  return mark;
}

export function encodeFrame(
  mark: Buffer,
  { index, flushed }: Pick<Frame, "index" | "flushed">,
  body: Buffer,
  into: Buffer = Buffer.allocUnsafe(HEADER_BYTES + body.length),
): Buffer {
  const frame = into.subarray(0, HEADER_BYTES + body.length);
  frame.writeUInt32LE(body.length, 0);
  mark.copy(frame, MARK_AT);
  frame.writeUInt32LE(index, INDEX_AT);
  frame.writeUInt32LE(flushed, FLUSHED_AT);
  body.copy(frame, HEADER_BYTES);
  frame.writeUInt32LE(crc32(frame.subarray(CHECKED_FROM)), 4);
  return frame;
}

/** The frame that begins at `at`; undefined when there is none, or it is not whole. */
export function readFrame(bytes: Buffer, at: number, mark: Buffer): Frame | undefined {
  const start = at + HEADER_BYTES;
  if (start > bytes.length) return undefined;
  const end = start + bytes.readUInt32LE(at);
  if (end > bytes.length) return undefined;
  if (mark.compare(bytes, at + MARK_AT, at + MARK_AT + MARK_BYTES) !== 0) return undefined;
  if (crc32(bytes.subarray(at + CHECKED_FROM, end)) !== bytes.readUInt32LE(at + 4))
    return undefined;
  return {
    index: bytes.readUInt32LE(at + INDEX_AT),
    flushed: bytes.readUInt32LE(at + FLUSHED_AT),
    start,
    end,
  };
}

/** The first whole frame that begins at `from` or behind it. */
export function findFrame(bytes: Buffer, from: number, mark: Buffer): Frame | undefined {
  let marked = bytes.indexOf(mark, from + MARK_AT);
  while (marked !== -1) {
    const frame = readFrame(bytes, marked - MARK_AT, mark);
    if (frame !== undefined) return frame;
    marked = bytes.indexOf(mark, marked + 1);
  }
  return undefined;
}

/**
 * Whether a frame may have begun at `at` whose write was cut short: a disk leaves each sector as it was, zeros here, or as it
 * was to be.
 */
export function mayBeTorn(bytes: Buffer, at: number, mark: Buffer): boolean {
  const found = bytes.subarray(at + MARK_AT, at + MARK_AT + MARK_BYTES);
  return found.every((byte, index) => byte === 0 || byte === mark[index]);
}
