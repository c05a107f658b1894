// The list of the files that `install` put outside the program's folder; `uninstall` removes them.

import { createHash } from "node:crypto";
import { existsSync, lstatSync, readFileSync, readlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { homeOf } from "#cli/install/builds.ts";
import type { Item } from "#cli/install/items.ts";
import { hasCode } from "#core/errors.ts";
import { readBounded } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";

const MAX_BYTES = 1_048_576;

export const installedList = (home: string): string => join(home, "installed");

/** Adds lines as sha256sum(1) checks them. Earlier ones stay: an older file may stand where this install was cut off. */
export async function noteInstalled(home: string, items: readonly Item[]): Promise<void> {
  const list = installedList(home);
  const before = (await readBounded(list, MAX_BYTES)) ?? "";
  const added = items
    .filter((item) => item.kind !== "folder")
    .map((item) => lineOf(item.kind === "copy" ? item.content : readFileSync(item.from), item.to))
    .filter((line) => !before.includes(line));
  if (added.length === 0) return;
  try {
    await replaceFile(list, before + added.join(""), 0o644);
  } catch (thrown) {
    // No package is removed from a medium that nobody can write to.
    if (!hasCode(thrown, "EROFS")) throw thrown;
  }
}

export interface InstalledFile {
  readonly path: string;
  readonly unchanged: boolean;
}

/** The listed files that still exist. */
export async function readInstalled(home: string): Promise<readonly InstalledFile[]> {
  const list = (await readBounded(installedList(home), MAX_BYTES)) ?? "";
  const paths = new Set(list.match(/(?<=^[0-9a-f]{64} {2}).+$/gm) ?? []);
  return [...paths]
    .filter((path) => existsSync(path))
    .map((path) => {
      const found = lstatSync(path);
      const unchanged = found.isSymbolicLink()
        ? homeOf(dirname(readlinkSync(path))) === home
        : found.isFile() && list.includes(lineOf(readFileSync(path), path));
      return { path, unchanged };
    });
}

const lineOf = (content: Buffer, path: string): string =>
  `${createHash("sha256").update(content).digest("hex")}  ${path}\n`;
