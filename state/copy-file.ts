// A copy of what a journal holds, as one file: a line about it, its entries line by line, and the SHA-256 of all before.

import { createHash } from "node:crypto";
import { lstat } from "node:fs/promises";
import { BrokerError, orUndefined, toBrokerError, unlessMissing } from "#core/errors.ts";
import { decodeText } from "./decode-text.ts";
import { UnfitFile, readBytes } from "./read-bounded.ts";
import { replaceFile } from "./replace-file.ts";

/** Whoever may read it knows every guest. */
const MODE = 0o600;
/** A full ledger of 65,536 leases has 40 MB. */
const MAX_BYTES = 256 * 1_024 * 1_024;

export interface CopyKind {
  /** As the file names itself. */
  readonly kind: string;
  /** Of the file; what its entries are like they say themselves. */
  readonly format: number;
  /** The command that writes such copies. */
  readonly madeBy: string;
}

export function formatCopyFile({ kind, format }: CopyKind, about: object, lines: string): string {
  const text = `${JSON.stringify({ kind, format, ...about })}\n${lines}`;
  return `${text}${digestOf(Buffer.from(text))}\n`;
}

export interface ParsedCopy<About> {
  readonly about: About;
  /** Where the lines of its entries begin and end. */
  readonly from: number;
  readonly to: number;
}

/** Throws `unsupported-version` for a copy of a later release, `invalid-config` for what is no whole copy; `path` is for messages. */
export function parseCopyFile<About>(
  bytes: Buffer,
  path: string,
  copy: CopyKind,
): ParsedCopy<About> {
  const from = bytes.indexOf("\n") + 1;
  // Its kind is looked at first, and the checksum says that we wrote the rest.
  const about = orUndefined<About & Pick<CopyKind, "kind" | "format">>(() =>
    JSON.parse(bytes.toString("utf8", 0, from)),
  );
  if (about?.kind !== copy.kind) throw unfitCopy(path, copy, `it is no ${copy.kind}`);
  if (about.format !== copy.format) throw newerCopy(path, `format ${about.format}`);
  if (!isWhole(bytes))
    throw unfitCopy(
      path,
      copy,
      "it is cut short or was changed: its last line is not the SHA-256 of the others",
    );
  return { about, from, to: lastLineOf(bytes) };
}

const lastLineOf = (bytes: Buffer): number => bytes.lastIndexOf("\n", -2) + 1;

function isWhole(bytes: Buffer): boolean {
  const to = lastLineOf(bytes);
  return bytes.toString("utf8", to) === `${digestOf(bytes.subarray(0, to))}\n`;
}

const digestOf = (bytes: Buffer): string => createHash("sha256").update(bytes).digest("hex");

export const unfitCopy = (path: string, { madeBy }: CopyKind, reason: string): BrokerError =>
  new BrokerError("invalid-config", `cannot use ${path}: ${reason}`, {
    hint: `take another file that ${madeBy} has written`,
  });
export const newerCopy = (path: string, reason: string): BrokerError =>
  new BrokerError("unsupported-version", `a later release wrote ${path}: ${reason}`, {
    hint: "install that release, then run the same command again",
  });

/** Readers of `path` see the copy before or this one. Throws a BrokerError that names the path. */
export async function writeCopyFile(path: string, copy: string): Promise<void> {
  try {
    // A rename would take the place of a device or of a link's name, and leave what was meant as it is.
    if ((await lstat(path).catch(unlessMissing))?.isFile() === false)
      throw new UnfitFile(
        "there is something else than a regular file; - writes to standard output",
      );
    await replaceFile(path, copy, MODE);
  } catch (thrown) {
    throw fileFault(`cannot write ${path}`, thrown);
  }
}

/** Throws a BrokerError that names the path. */
export async function readCopyFile(path: string): Promise<Buffer> {
  const bytes = await readBytes(path, MAX_BYTES).catch((thrown: unknown) => {
    throw fileFault(`cannot read ${path}`, thrown);
  });
  if (bytes !== undefined) return asWritten(bytes);
  throw fileFault(`cannot read ${path}`, new Error("there is no such file"));
}

/** `ssh -t` and PowerShell re-encode a copy, and `$(…)` drops its last line end. The checksum confirms the decoded text. */
function asWritten(bytes: Buffer): Buffer {
  if (isWhole(bytes)) return bytes;
  return Buffer.from(`${decodeText(bytes).trim()}\n`.replaceAll(/(?<! ) +\n/g, "\n"));
}

const fileFault = (what: string, thrown: unknown): BrokerError =>
  new BrokerError("system-failure", `${what}: ${toBrokerError(thrown).message}`, {
    hint: "check the path, its folder's owner and mode, and the free space",
    cause: thrown,
  });
