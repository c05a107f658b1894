// Many files of a journal become one, which holds of each key only what counts now.

import { setImmediate as nextTurn } from "node:timers/promises";
import { visitChanges } from "./changes.ts";
import { fileName } from "./contents.ts";
import type { Disk, DiskFile } from "./disk.ts";
import { type Frame, HEADER_BYTES, encodeFrame, markOf, readFrame } from "./frame.ts";
import type { JournalFile } from "./frames-of-file.ts";

/** So long the thread is taken at a time: what comes meanwhile waits no longer. */
const SLICE_MS = 1;
/** A frame of the new file ends when its changes have so many bytes. */
const FRAME_BYTES = 64 * 1_024;
/** Bytes read at a time. A whole file can be as large as all the live data. */
const READ_BYTES = 256 * 1_024;

export interface Merge {
  readonly disk: Disk;
  /** Closed ones, in order, from the journal's first on. */
  readonly files: readonly JournalFile[];
  /** The number of the file to be made. It takes the place of all. */
  readonly number: number;
  readonly signal: AbortSignal;
}

/** Resolves when the new file is on disk and was read back. Throws when a frame cannot be read as it was written. */
export async function mergeFiles(merge: Merge): Promise<JournalFile> {
  const { disk, number } = merge;
  /** Of each key that is there, the place of its last change in the order of all. */
  const latest = new Map<string, number>();
  let place = 0;
  for await (const [bytes, frame] of framesOf(merge, merge.files)) {
    visitChanges(bytes, frame.start, frame.end, (key, value) => {
      place += 1;
      if (value === undefined) latest.delete(key);
      else latest.set(key, place);
    });
  }
  const file = await disk.create(fileName(number), 0, false);
  let proof: JournalFile;
  try {
    proof = await copyLatest(merge, latest, file);
  } finally {
    await file.close();
  }
  let found = 0;
  for await (const [bytes, frame] of framesOf(merge, [proof]))
    visitChanges(bytes, frame.start, frame.end, () => (found += 1));
  if (found !== latest.size)
    throw new Error(`file ${number} holds ${found} of ${latest.size} keys`);
  return proof;
}

async function copyLatest(
  merge: Merge,
  latest: ReadonlyMap<string, number>,
  file: DiskFile,
): Promise<JournalFile> {
  const merged = new MergedFile(file, merge.number);
  let place = 0;
  for await (const [bytes, frame] of framesOf(merge, merge.files)) {
    const lines: Buffer[] = [];
    visitChanges(bytes, frame.start, frame.end, (key, value) => {
      place += 1;
      if (value !== undefined && latest.get(key) === place)
        lines.push(bytes.subarray(value.line, value.end + 1));
    });
    await merged.add(lines);
  }
  return merged.end();
}

/** Every frame of closed files, in order, with the bytes it is in, valid until the next; gives the thread back again and again. */
async function* framesOf(
  { disk, signal }: Merge,
  files: readonly JournalFile[],
): AsyncGenerator<readonly [Buffer, Frame]> {
  let buffer = Buffer.allocUnsafe(READ_BYTES);
  let since = performance.now();
  for (const { number, frames = 0 } of files) {
    let bytes: Buffer = Buffer.alloc(0);
    /** The position of `bytes` in the file. */
    let offset = 0;
    const mark = markOf(number);
    let end = 0;
    for (let index = 0; index < frames; index++) {
      let frame = readFrame(bytes, end - offset, mark);
      while (frame === undefined) {
        offset = end;
        bytes = await disk.readPart(fileName(number), offset, buffer);
        frame = readFrame(bytes, 0, mark);
        if (frame !== undefined || bytes.length < buffer.length) break;
        buffer = Buffer.allocUnsafe(2 * buffer.length);
      }
      if (frame?.index !== index)
        throw new Error(`frame ${index} of file ${number}, at byte ${end}, cannot be read`);
      yield [bytes, frame];
      end = offset + frame.end;
      if (performance.now() - since < SLICE_MS) continue;
      await nextTurn(undefined, { signal });
      since = performance.now();
    }
  }
}

class MergedFile {
  readonly #file: DiskFile;
  readonly #number: number;
  readonly #mark: Buffer;
  /** Holds each frame in turn: dropped buffers would pile up until the next garbage collection. */
  #buffer = Buffer.allocUnsafe(2 * FRAME_BYTES);
  #end = HEADER_BYTES;
  #frames = 0;
  #size = 0;

  constructor(file: DiskFile, number: number) {
    this.#file = file;
    this.#number = number;
    this.#mark = markOf(number);
  }

  async add(lines: readonly Buffer[]): Promise<void> {
    for (const line of lines) {
      const needed = this.#end + line.length;
      if (needed > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], needed);
      this.#end += line.copy(this.#buffer, this.#end);
      if (this.#end >= HEADER_BYTES + FRAME_BYTES) await this.#endFrame();
    }
  }

  /** How the table of contents names the file, which is whole and on disk now. */
  async end(): Promise<JournalFile> {
    await this.#endFrame();
    await this.#file.flush();
    return { number: this.#number, size: this.#size, frames: this.#frames };
  }

  async #endFrame(): Promise<void> {
    const body = this.#buffer.subarray(HEADER_BYTES, this.#end);
    const position = { index: this.#frames, flushed: this.#frames };
    const frame = encodeFrame(this.#mark, position, body, this.#buffer);
    await this.#file.write(frame, this.#size);
    this.#frames += 1;
    this.#size += frame.length;
    this.#end = HEADER_BYTES;
  }
}
