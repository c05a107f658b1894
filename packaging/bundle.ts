// Runs esbuild and puts its files into dist/, where a command may be starting at that moment.

import * as fs from "node:fs";
import * as path from "node:path";
import { type BuildOptions, type Metafile, build } from "esbuild";

export const ROOT = path.join(import.meta.dirname, "..");
export const DIST = path.join(ROOT, "dist");

export const bundleInMemory = (options: BuildOptions) =>
  build({
    ...options,
    absWorkingDir: ROOT,
    bundle: true,
    metafile: true,
    write: false,
    legalComments: "none",
    logLevel: "warning",
  });

/** `edit` changes the code of each script. It must keep every position, for the source map. */
export async function bundle(
  options: BuildOptions,
  edit?: (code: string) => string,
): Promise<Metafile> {
  const { outputFiles, metafile } = await bundleInMemory(options);
  // Files in subfolders first: a module is there before the entry that names it.
  const depth = (file: { readonly path: string }): number => file.path.split("/").length;
  for (const made of outputFiles.toSorted((one, other) => depth(other) - depth(one)))
    installFile(made.path, made.path.endsWith(".js") && edit ? edit(made.text) : made.contents);
  return metafile;
}

export function installFile(file: string, contents: string | Uint8Array): void {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  installByRename(file, (unfinished) => fs.writeFileSync(unfinished, contents), 0o644);
}

export function writeMetafile(name: string, metafile: Metafile): void {
  fs.writeFileSync(path.join(DIST, `${name}.meta.json`), JSON.stringify(metafile));
}

/** A reader finds the old file or the new one, never a part. A running executable cannot be written to either (ETXTBSY). */
export function installByRename(
  file: string,
  write: (unfinished: string) => void,
  mode = 0o755,
): void {
  const unfinished = `${file}.new`;
  fs.rmSync(unfinished, { force: true });
  write(unfinished);
  fs.chmodSync(unfinished, mode);
  fs.renameSync(unfinished, file);
}
