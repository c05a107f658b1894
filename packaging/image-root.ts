// What both images contain: the package's folder, and files of a Debian system with their libraries and licences.

import { cpSync, existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { BUILD_MACHINE, type DebianSystem, fileOf, librariesOf } from "./debian-system.ts";
import { sourceCommit } from "./source-commit.ts";
import { foldersElves, put } from "./tree.ts";

export const PLACE = "/usr/lib/cocoon-net";

export interface Release {
  readonly version: string;
  /** The time of every file. */
  readonly seconds: number;
}

/** What `docker inspect` and registries show, also after the image gets another tag. */
export const imageLabels = (title: string, { version }: Release): Record<string, string> => ({
  "org.opencontainers.image.title": title,
  "org.opencontainers.image.version": version,
  "org.opencontainers.image.revision": sourceCommit(resolve(import.meta.dirname, "..")),
});

/** `programs` are ELF files of the system; they keep their paths. */
export function layOutImage(
  folder: string,
  root: string,
  programs: readonly string[] = [],
  system: DebianSystem = BUILD_MACHINE,
): void {
  cpSync(folder, join(root, PLACE), { recursive: true });
  const linked = [
    ...foldersElves(folder).map(([path]) => join(folder, path)),
    ...programs.map((path) => fileOf(system, path)),
  ];
  const files = [...new Set([...programs, ...librariesOf(system, linked)])];
  for (const file of files) put(join(root, file), readFileSync(fileOf(system, file)), 0o755);
  for (const name of system.packagesOf(files)) {
    const licence = `/usr/share/doc/${name}/copyright`;
    const source = join(system.root, licence);
    if (existsSync(source)) put(join(root, licence), readFileSync(source), 0o644);
  }
}
