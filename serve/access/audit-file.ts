// Lines that are written behind the answers, in batches, to a file that never becomes larger than it may.

import { type FileHandle, open, rename, stat } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import { BrokerError, asError, unlessMissing } from "#core/errors.ts";

/** Of one file; the older ones are called `….1` to `….7`. */
export const MAX_AUDIT_BYTES = 64 * 1_048_576;
export const AUDIT_FILES = 8;
/** Between two batches, in milliseconds: a file opened for each line would take a tenth of a busy server. */
const REST = 50;
/** Lines that may wait for a disk; more are lost, and counted. */
export const MAX_WAITING_LINES = 65_536;

export interface AuditFile extends AsyncDisposable {
  /** Never throws, and never waits. */
  write(line: string): void;
}

/** The file is opened anew for each batch: whoever moves it away by other means, as logrotate does, loses nothing. */
export function openAuditFile(
  path: string,
  trouble: (error: BrokerError) => void,
  maxBytes = MAX_AUDIT_BYTES,
): AuditFile {
  let waiting: string[] = [];
  let lost = 0;
  let writing: Promise<void> | undefined;

  async function writeAll(): Promise<void> {
    while (waiting.length > 0) {
      const [lines, missing] = [waiting, lost];
      [waiting, lost] = [[], 0];
      const gap =
        missing === 0 ? "" : `${JSON.stringify({ event: "audit.lost", lines: missing })}\n`;
      const text = `${gap}${lines.join("\n")}\n`;
      try {
        await makeRoom(path, maxBytes - Buffer.byteLength(text));
        await appendLines(path, text);
      } catch (cause) {
        if (missing === 0) trouble(notWritten(path, cause));
        lost += missing + lines.length;
      }
      await pause(REST);
    }
    writing = undefined;
  }

  return {
    write(line) {
      if (waiting.length >= MAX_WAITING_LINES) lost += 1;
      else waiting.push(line);
      writing ??= writeAll();
    },
    async [Symbol.asyncDispose]() {
      await writing;
    },
  };
}

/** Appends all lines or none: a full disk accepts part of a write. */
async function appendLines(path: string, text: string): Promise<void> {
  await using file = await open(path, "a+", 0o600);
  const size = await dropPartialLine(file);
  try {
    await file.appendFile(text);
  } catch (error) {
    await file.truncate(size).catch(() => undefined);
    throw error;
  }
}

/** Removes the incomplete line that a crash may have left. Returns the new size. */
async function dropPartialLine(file: FileHandle): Promise<number> {
  const { size } = await file.stat();
  const tail = Buffer.alloc(4_096);
  let end = size;
  while (end > 0) {
    const start = Math.max(0, end - tail.length);
    const { bytesRead } = await file.read(tail, 0, end - start, start);
    end = start + tail.subarray(0, bytesRead).lastIndexOf("\n") + 1;
    if (end > start) break;
  }
  if (end < size) await file.truncate(end);
  return end;
}

async function makeRoom(path: string, room: number): Promise<void> {
  const size = await stat(path).then((found) => found.size, unlessMissing);
  if (size === undefined || size === 0 || size <= room) return;
  for (let age = AUDIT_FILES - 1; age > 0; age--)
    await rename(age === 1 ? path : `${path}.${age - 1}`, `${path}.${age}`).catch(unlessMissing);
}

const notWritten = (path: string, cause: unknown): BrokerError =>
  new BrokerError("system-failure", `changes are missing in ${path}: ${asError(cause).message}`, {
    hint: "free disk space; the server keeps serving, and records the number of lost lines as audit.lost",
    cause,
  });
