// The one writer of a journal: what waits while a flush is on its way goes with the next one.

import { pause } from "#io/wait.ts";
import { type Change, encodeChanges } from "./changes.ts";
import { fileName } from "./contents.ts";
import { Folder, type FolderOptions } from "./folder.ts";
import { OpenFile } from "./open-file.ts";
import type { Resumable } from "./read.ts";
import { TimeLimit } from "./time-limit.ts";

/** Room for some 1,500 commits of one lease; made in a moment, and found on a disk that is nearly full. */
const FILE_BYTES = 1_024 * 1_024;
const FLUSH_WITHIN_MS = 100;
const RETRY_AFTER_MS = 1_000;

export interface WriterOptions extends FolderOptions {
  /** `sync`: a commit ends when it is on disk. `relaxed`: when the kernel has it. */
  readonly durability: "sync" | "relaxed";
  /** Milliseconds after which a disk that does not answer counts as failed. */
  readonly limit: number;
  /** What the next file begins with, before it counts. */
  readonly first?: readonly Change[];
  /** Milliseconds after a failure before the disk is tried again, by whoever commits then; 1 s unless given. */
  readonly retryAfter?: number;
  /** `relaxed`: milliseconds within which what is written reaches the disk; 100 unless given. */
  readonly flushWithin?: number;
  /** Bytes that are allocated and zeroed at a time, beside those of the commit that needs them. */
  readonly fileBytes?: number;
}

interface Waiting {
  readonly text: string;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

const isDiskFull = (error: unknown): boolean =>
  error instanceof Error && "code" in error && (error.code === "ENOSPC" || error.code === "EDQUOT");

export class Writer {
  readonly #options: WriterOptions;
  readonly #folder: Folder;
  readonly #closing = new AbortController();
  #waiting: Waiting[] = [];
  #writing: Promise<void> | undefined;
  #file: OpenFile | undefined;
  #beginning: Promise<void> | undefined;
  #isInDoubt = false;
  #refusal: { readonly error: unknown; readonly until: number } | undefined;
  /** What was acknowledged, and was not on disk for certain when its file was given up: the next file begins with it. */
  #carried: readonly Buffer[];
  #flushing: Promise<void> | undefined;
  /** Set until this writer has had a file. */
  #resumable: Resumable | undefined;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.#folder = new Folder(options);
    const first = Buffer.from(encodeChanges(options.first ?? []));
    this.#carried =
      first.length === 0 ? options.rest.unflushed : [...options.rest.unflushed, first];
    if (first.length === 0) this.#resumable = options.rest.resumable;
  }

  /** Whether a commit that was refused may be found made at the next start: its file counts until there is another one. */
  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  commit(changes: readonly Change[]): Promise<void> {
    const text = encodeChanges(changes);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#waiting.push({ text, resolve, reject });
    this.#writing ??= this.#writeAll();
    return promise;
  }

  async close(): Promise<void> {
    await this.#writing;
    this.#closing.abort();
    await this.#flushing;
    try {
      // A last try for what no file that counts holds.
      if (this.#flushIsDue) await this.commit([]);
      await this.#file?.flush();
    } finally {
      await this.#folder.close();
    }
  }

  async #writeAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const group = this.#waiting;
      this.#waiting = [];
      try {
        await this.#write(Buffer.from(group.map(({ text }) => text).join("")));
        for (const { resolve } of group) resolve();
      } catch (error) {
        for (const { reject } of group) reject(error);
      }
    }
    // At once: whoever was answered just now may commit again before anybody else runs.
    this.#writing = undefined;
  }

  async #write(body: Buffer): Promise<void> {
    const limit = new TimeLimit(this.#options.limit);
    const file = await this.#fileFor(body.length, limit);
    if (body.length === 0) return;
    try {
      await limit.hold(file.write(body));
    } catch (error) {
      this.#isInDoubt = true;
      this.#giveUp();
      throw error;
    }
    // A flush that failed meanwhile has given the file up, which counts without this.
    if (this.#file !== file) this.#carried = [...this.#carried, body];
    if (this.#flushIsDue) this.#flushing ??= this.#keepFlushing();
  }

  async #fileFor(bytes: number, limit: TimeLimit): Promise<OpenFile> {
    while (this.#file?.hasRoom(bytes) !== true) {
      const { error, until } = this.#refusal ?? { error: undefined, until: 0 };
      if (performance.now() < until) throw error;
      try {
        this.#beginning ??= this.#begin(bytes)
          .catch((failure: unknown) => this.#resume(failure))
          .finally(() => (this.#beginning = undefined));
        await limit.hold(this.#beginning);
        this.#refusal = undefined;
      } catch (thrown) {
        const { retryAfter = RETRY_AFTER_MS } = this.#options;
        this.#refusal = { error: thrown, until: performance.now() + retryAfter };
        throw thrown;
      }
    }
    return this.#file;
  }

  async #begin(bytes: number): Promise<void> {
    const { disk, durability, trouble, fileBytes = FILE_BYTES } = this.#options;
    await this.#file?.flush().catch(trouble);
    this.#giveUp();
    const carried = Buffer.concat(this.#carried);
    const number = this.#folder.nextNumber();
    const size = fileBytes + carried.length + bytes;
    const synchronous = durability === "sync";
    const made = await disk.create(fileName(number), size, synchronous);
    const file = new OpenFile(made, { number, size }, synchronous);
    try {
      if (carried.length > 0) await file.write(carried);
      await file.flush();
      await this.#folder.admit(file);
    } catch (error) {
      file.close().catch(trouble);
      throw error;
    }
    this.#use(file);
  }

  /** After a restart on a full disk, continues in the last writer's file. Otherwise throws `failure`. */
  async #resume(failure: unknown): Promise<void> {
    const { disk, durability, trouble } = this.#options;
    const last = this.#resumable;
    if (last === undefined || !isDiskFull(failure)) throw failure;
    if (!(await this.#folder.isOpenOnDisk(last.file))) throw failure;
    const synchronous = durability === "sync";
    const reopened = await disk.reopen(fileName(last.file.number), synchronous);
    const file = new OpenFile(reopened, last.file, synchronous);
    try {
      await file.resume(last);
    } catch (error) {
      file.close().catch(trouble);
      throw error;
    }
    this.#folder.readmit(file);
    this.#use(file);
  }

  #use(file: OpenFile): void {
    this.#resumable = undefined;
    this.#carried = [];
    this.#isInDoubt = false;
    this.#file = file;
  }

  /** The file is not written to again: after a failure nobody knows what it holds behind its last flush. */
  #giveUp(): void {
    if (this.#file === undefined) return;
    this.#carried = [...this.#carried, ...this.#file.unflushed];
    this.#folder.retire();
    this.#file = undefined;
  }

  /** Whether something was acknowledged that no file has on disk for certain: never with `sync`. */
  get #flushIsDue(): boolean {
    const { durability } = this.#options;
    const unflushed = [...this.#carried, ...(this.#file?.unflushed ?? [])];
    return durability === "relaxed" && unflushed.length > 0;
  }

  /** Ends when all is on disk. It waits for no further commit: there may be none for hours. */
  async #keepFlushing(): Promise<void> {
    const { trouble, flushWithin = FLUSH_WITHIN_MS, retryAfter = RETRY_AFTER_MS } = this.#options;
    const { signal } = this.#closing;
    let wait = flushWithin;
    while (this.#flushIsDue && !signal.aborted) {
      await pause(wait, signal);
      const file = this.#file;
      try {
        await (file === undefined ? this.commit([]) : file.flush());
        wait = flushWithin;
      } catch (error) {
        trouble(error);
        if (file === this.#file) this.#giveUp();
        wait = file === undefined ? retryAfter : 0;
      }
    }
    this.#flushing = undefined;
  }
}
