// The one way to read a file that somebody else may have put there: it is a regular one, and ends within a limit.

import { type Stats, closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { open } from "node:fs/promises";
import { unlessMissing } from "#core/errors.ts";
import { decodeText } from "./decode-text.ts";

/** Opening never waits, as it does for the writer of a pipe, nor makes a terminal ours. */
const FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY;
/** Read at once where the file does not tell its size, as in /proc, and beyond the size that it tells. */
const PIECE_BYTES = 65_536;
const SPARE_BYTES = 2_048;

/** What is there can never be what was looked for: a folder, pipe or device, or a file that is too long. */
export class UnfitFile extends Error {}

export interface ReadOptions {
  /** Refuse a symbolic link (ELOOP); links on the way to it are followed in any case. */
  readonly noLink?: boolean;
}

/** `undefined` when there is no file. Throws {@link UnfitFile}, or what the system says. */
export async function readBytes(
  path: string,
  maxBytes: number,
  { noLink = false }: ReadOptions = {},
): Promise<Buffer | undefined> {
  try {
    await using file = await open(path, noLink ? FLAGS | constants.O_NOFOLLOW : FLAGS);
    const reading = gather(await file.stat(), maxBytes);
    let step = reading.next();
    while (step.done !== true) {
      const { bytesRead } = await file.read(step.value, 0, step.value.length, null);
      step = reading.next(bytesRead);
    }
    return step.value;
  } catch (thrown) {
    return unlessMissing(thrown);
  }
}

/** {@link readBytes} as text, decoded by {@link decodeText}. */
export async function readBounded(
  path: string,
  maxBytes: number,
  options?: ReadOptions,
): Promise<string | undefined> {
  const bytes = await readBytes(path, maxBytes, options);
  return bytes === undefined ? undefined : decodeText(bytes);
}

/** {@link readBounded} for what is read before anybody waits. */
export function readBoundedSync(path: string, maxBytes: number): string | undefined {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, FLAGS);
    const reading = gather(fstatSync(descriptor), maxBytes);
    let step = reading.next();
    while (step.done !== true) step = reading.next(readSync(descriptor, step.value));
    return decodeText(step.value);
  } catch (thrown) {
    return unlessMissing(thrown);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Gives buffers to be filled and is told how much was read; the size that a file tells is no limit, for files grow. */
function* gather(found: Stats, maxBytes: number): Generator<Buffer, Buffer, number> {
  if (!found.isFile()) throw new UnfitFile("it is not a regular file");
  if (found.size > maxBytes) throw tooLong(maxBytes);
  const pieces: Buffer[] = [];
  let length = 0;
  for (;;) {
    const untold = found.size === 0 ? PIECE_BYTES : SPARE_BYTES;
    const piece = Buffer.allocUnsafe(Math.max(found.size - length, 0) + untold);
    const count = yield piece;
    // Nearly always there is one, of up to many megabytes.
    if (count === 0)
      return pieces.length === 1 ? (pieces[0] ?? piece) : Buffer.concat(pieces, length);
    length += count;
    if (length > maxBytes) throw tooLong(maxBytes);
    pieces.push(piece.subarray(0, count));
  }
}

const tooLong = (maxBytes: number): UnfitFile =>
  new UnfitFile(`it has more than ${maxBytes} bytes`);
