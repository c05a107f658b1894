// A journal's folder gets other content. What it held is kept beside it.

import { existsSync, linkSync, mkdirSync, readdirSync, renameSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { makeFolder, syncFolder } from "#state/replace-file.ts";
import type { Change } from "./changes.ts";
import { CONTENTS, fileNumber } from "./contents.ts";
import { folderDisk } from "./disk.ts";
import { Writer, type WriterOptions } from "./writer.ts";

export interface Replacement extends Pick<WriterOptions, "limit" | "trouble"> {
  /** The highest number that a file in the folder has. */
  readonly newest: number;
  /** The new content, which may name where the old one is kept. */
  readonly first: (aside: string | undefined) => readonly Change[];
}

/**
 * Nobody uses the journal meanwhile; whoever is cut off leaves the one or the other. Resolves with the folder in which the one before
 * is kept, if there was one.
 */
export async function replaceJournal(
  path: string,
  { newest, first, ...options }: Replacement,
): Promise<string | undefined> {
  const aside = keepAside(path, "replaced");
  makeFolder(path);
  const writer = new Writer({
    ...options,
    disk: folderDisk(path),
    // None of the files that are there counts any more once the next one does.
    rest: { files: [], unflushed: [], newest },
    first: first(aside),
    durability: "sync",
  });
  await writer.commit([]);
  await writer.close();
  return aside;
}

/**
 * The files get a second name each, and lose the first when the journal is on disk anew: until then a start that is broken off
 * finds them as this one did. By the time of the last table, so that it also finds what was kept already. Undefined: there was nothing.
 */
export function keepAside(path: string, why: "damaged" | "replaced"): string | undefined {
  if (!existsSync(path)) return undefined;
  const isFolder = statSync(path).isDirectory();
  const names = isFolder ? readdirSync(path).filter(isOfJournal).toSorted() : [];
  if (isFolder && names.length === 0) return undefined;
  const dated = names.includes(CONTENTS) ? CONTENTS : (names[0] ?? "");
  const time = statSync(join(path, dated))
    .mtime.toISOString()
    .replace(/[-:]|\.\d+/g, "");
  const aside = `${path}.${why}-${time}`;
  if (isFolder) {
    mkdirSync(aside, { recursive: true, mode: 0o700 });
    for (const name of names)
      if (!existsSync(join(aside, name))) linkSync(join(path, name), join(aside, name));
    syncFolder(aside);
  } else renameSync(path, aside);
  syncFolder(dirname(path));
  return aside;
}

export const isOfJournal = (name: string): boolean =>
  name === CONTENTS || fileNumber(name) !== undefined;
