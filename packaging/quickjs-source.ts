// The sources of QuickJS, as Debian 13 distributes them. Debian 12 has no QuickJS package, so the build downloads the archive.

import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { cachedFolder } from "./cache.ts";

export const QUICKJS_VERSION = "2025-04-26";
const SHA256 = "ec81da5b3249ed648dbc7df4a1654988910e66a118d9b71cb63534216efcfbbe";
const ARCHIVE = `quickjs_${QUICKJS_VERSION.replaceAll("-", ".")}.orig.tar.xz`;
/** Where Debian and Ubuntu keep the package. */
const COMPONENTS = ["main", "universe"];
/** Downloads with apt's proxy settings, on machines that have no curl. */
const APT_HELPER = "/usr/lib/apt/apt-helper";
const DOWNLOAD_LIMIT_MS = 120_000;

/** No mirror has the archive: the machine is offline, or its distribution ships another version. */
export class ArchiveNotFound extends Error {}

/** The folder of the unpacked sources. `QUICKJS_ARCHIVE` names a local copy of the archive, for builds without a network. */
export function quickjsSources(): string {
  return cachedFolder(`quickjs-${QUICKJS_VERSION}`, (folder) => {
    const archive = process.env["QUICKJS_ARCHIVE"] ?? download(join(folder, "source.tar.xz"));
    const sum = createHash("sha256").update(readFileSync(archive)).digest("hex");
    if (sum !== SHA256) throw new Error(`${archive} has SHA-256 ${sum}, not ${SHA256}`);
    execFileSync("tar", ["-xf", archive, "-C", folder, "--strip-components=1", "--no-same-owner"]);
  });
}

/** Tries each apt mirror, and returns `file`. */
export function download(file: string): string {
  const options = { stdio: "inherit", timeout: DOWNLOAD_LIMIT_MS } as const;
  for (const mirror of aptMirrors())
    for (const component of COMPONENTS) {
      const url = `${mirror}/pool/${component}/q/quickjs/${ARCHIVE}`;
      const words = ["-qq", "-oAPT::Sandbox::User=root", "download-file", url, file];
      if (spawnSync(APT_HELPER, words, options).status === 0) return file;
    }
  throw new ArchiveNotFound(
    `No apt mirror of this machine has ${ARCHIVE}. Fetch it from Debian 13's quickjs source package and set QUICKJS_ARCHIVE to its path.`,
  );
}

/** The distribution's mirrors in apt's sources. A mirror holds all releases. */
function aptMirrors(): ReadonlySet<string> {
  const { status, stdout } = spawnSync("apt-get", ["update", "--print-uris"], { encoding: "utf8" });
  return new Set(status === 0 ? stdout.match(/(?<=^')\S+(?=\/dists\/[a-z]+\/main\/)/gm) : []);
}
