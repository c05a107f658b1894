// What both images contain: the package's folder, and files of the build machine with their libraries and licences.

import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { copyTo, foldersElves } from "./tree.ts";

export const PLACE = "/usr/lib/cocoon-net";

export interface Release {
  readonly version: string;
  /** The time of every file. */
  readonly seconds: number;
}

/** `programs` are ELF files of this machine; they keep their paths. */
export function layOutImage(folder: string, root: string, programs: readonly string[] = []): void {
  cpSync(folder, join(root, PLACE), { recursive: true });
  const linked = foldersElves(folder).flatMap(([path, needs]) =>
    needs.length > 0 ? [join(folder, path)] : [],
  );
  const text = execFileSync("ldd", [...linked, ...programs], { encoding: "utf8" });
  const files = [...new Set([...programs, ...(text.match(/(?<=\s)\/\S+(?= \(0x)/g) ?? [])])];
  for (const file of files) copyTo(file, join(root, file), 0o755);
  for (const name of packagesOf(files)) {
    const licence = `/usr/share/doc/${name}/copyright`;
    if (existsSync(licence)) copyTo(licence, join(root, licence), 0o644);
  }
}

function packagesOf(files: readonly string[]): ReadonlySet<string> {
  // dpkg knows a file either below /usr or below /, and exits with 1 for the other name.
  const names = files
    .map((file) => realpathSync(file))
    .flatMap((file) => [file, file.replace(/^\/usr/, "")]);
  const { stdout, error } = spawnSync("dpkg-query", ["--search", ...names], { encoding: "utf8" });
  if (error !== undefined) throw error;
  return new Set(stdout.match(/^[\w.+-]+(?=:)/gm) ?? []);
}
