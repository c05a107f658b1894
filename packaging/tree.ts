// Lays out the private folder of an installed cocoon-net: command, plugin, unit, Node and the native add-ons.

import {
  chmodSync,
  existsSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import { AMD64, type Architecture } from "./architectures.ts";
import { bundledPackages, copyrightText } from "./copyright.ts";
import { outputsOf } from "./metafile.ts";
import { shippedModuleFiles } from "./modules.ts";
import { isElf, tooNew, versionNeeds } from "./symbol-versions.ts";

const ROOT = join(import.meta.dirname, "..");
const EXECUTABLES = new Set(["cocoon-net", "cocoon-ipam", "bin/node", "libvirt-hook"]);

/** The files that `cocoon-net install` copies, each with its source (cli/install/builds.ts). */
const FILE_LIST = "files.json";

/** Where each file of the folder comes from, by its path in the folder. */
function sources(target: Architecture): Map<string, string> {
  const dist = join(ROOT, "dist");
  const shared = filesBelow(join(dist, "share")).map((name) => join("share", name));
  const from = (folder: string, names: readonly string[]) =>
    names.map((name): [string, string] => [name, join(folder, name)]);
  return new Map([
    ...from(target.packageFolder(`node-linux-${target.node}`), ["bin/node"]),
    ...from(join(ROOT, "packaging"), [
      "cocoon-net.service",
      "cocoon-net-serve.service",
      "libvirt-hook",
    ]),
    ...from(dist, ["cocoon-net", ...commandFiles(target), ...shared]),
    ["cocoon-ipam", target.plugin()],
    ...shippedModuleFiles(target),
  ]);
}

/** Lists a folder that is laid out, or with `dist` the files of the checkout that would be. */
export function writeFileList(folder: string, kind: "dist" | "package"): void {
  const entries =
    kind === "dist"
      ? [...sources(AMD64)].map(([name, source]) => [name, relative(folder, source)])
      : filesBelow(folder)
          .filter((name) => name !== FILE_LIST)
          .map((name) => [name, name]);
  put(join(folder, FILE_LIST), JSON.stringify(Object.fromEntries(entries)), 0o644);
}

export function filesBelow(root: string): string[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    .toSorted();
}

/** The command's bundle and the modules that it loads when they are used, below dist; Node is given no source map (launcher.ts). */
function commandFiles(target: Architecture): readonly string[] {
  const metafile = join(ROOT, "dist/cocoon-net.mjs.meta.json");
  if (!existsSync(metafile)) throw new Error(`${metafile} is missing; run make build`);
  return outputsOf(readFileSync(metafile, "utf8"))
    .filter((name) => !name.endsWith(".map"))
    .filter((name) => !name.endsWith(".cache") || name.endsWith(`-${target.node}.cache`))
    .map((name) => relative("dist", name));
}

/**
 * Copies everything into `folder`, which must be empty or absent: directories 0755, executables 0755, the rest 0644.
 * Throws when `make build` has not run.
 */
export function copyBuild(folder: string, target = AMD64): void {
  for (const [name, source] of sources(target)) {
    if (!existsSync(source)) throw new Error(`${source} is missing; run make build`);
    put(join(folder, name), readFileSync(source), EXECUTABLES.has(name) ? 0o755 : 0o644);
  }
  const isNative = hasNativePlugin(folder);
  put(
    join(folder, "share/doc/cocoon-net/copyright"),
    Buffer.from(copyrightText(ROOT, bundledPackages(ROOT), isNative)),
    0o644,
  );
  writeFileList(folder, "package");
}

const hasNativePlugin = (folder: string): boolean =>
  isElf(readFileSync(join(folder, "cocoon-ipam")));

/** `copyBuild` for a release. Throws without the native plugin, or when a file needs newer libraries than the oldest system we promise has. */
export function layOutFolder(folder: string, target = AMD64): void {
  copyBuild(folder, target);
  if (!hasNativePlugin(folder)) {
    throw new Error("dist/cocoon-ipam is not the native plugin; make build says why");
  }
  const refused = foldersElves(folder).flatMap(([file, needs]) =>
    tooNew(needs).map((need) => `${file} needs ${need}`),
  );
  if (refused.length > 0) {
    throw new Error(
      `newer than packaging/symbol-versions.ts allows: ${refused.join(", ")}; build it on an older system`,
    );
  }
}

/** Every ELF file below `folder` with the symbol versions it needs. */
export function foldersElves(folder: string): [file: string, needs: string[]][] {
  return filesBelow(folder)
    .filter((name) => isElf(readFileSync(join(folder, name))))
    .map((name) => [name, versionNeeds(join(folder, name))]);
}

/** Writes a file with exactly this mode, whatever the umask; its folders are made 0755. */
export function put(path: string, content: Buffer | string, mode: number): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
  writeFileSync(path, content);
  chmodSync(path, mode);
}

/** Gives everything below `folder`, and itself, one modification time (seconds), so that archives do not differ by it. */
export function setTimes(folder: string, seconds: number): void {
  // Node's recursive listing follows links, and those of an image lead into the build machine.
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) setTimes(path, seconds);
    else lutimesSync(path, seconds, seconds);
  }
  chmodSync(folder, 0o755);
  lutimesSync(folder, seconds, seconds);
}
