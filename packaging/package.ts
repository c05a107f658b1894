// Makes both archives, the .deb, the image and SHA256SUMS in dist out of what `make build` left; same input, same bytes.

import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempDisposableSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { AMD64, ARM64, type Architecture } from "./architectures.ts";
import { makeDaemonImage } from "./daemon-image.ts";
import { PRIVATE_FOLDER, buildDeb } from "./deb.ts";
import { unpackArm64 } from "./debian-system.ts";
import { makeServeImage } from "./serve-image.ts";
import { singleFile } from "./single-file.ts";
import { layOutFolder, put, setTimes } from "./tree.ts";

const ROOT = join(import.meta.dirname, "..");

export interface Packages {
  /** Named as the Go version's, and like that one with a single file in it. */
  readonly archive: string;
  readonly folderArchive: string;
  readonly deb: string;
  /** Of the pools server and of the broker, for a container runtime. */
  readonly image: string;
  readonly daemonImage: string;
  readonly sums: string;
}

type Archives = Pick<Packages, "archive" | "folderArchive" | "deb">;

/** Everything for x86-64. SHA256SUMS also lists `others`. */
export function makePackages(target: string, others: readonly string[] = []): Packages {
  const made = { ...makeArchives(target, AMD64), ...makeImages(target) };
  const sums = join(target, "SHA256SUMS");
  put(sums, [...Object.values(made), ...others].map(checksumLine).join(""), 0o644);
  return { ...made, sums };
}

export function makeArchives(target: string, architecture: Architecture): Archives {
  const version = packageVersion();
  const seconds = sourceDate();
  using work = workFolder();
  const root = join(work.path, "root");
  const folder = join(root, PRIVATE_FOLDER);
  layOutFolder(folder, architecture);
  const name = `cocoon-net_Linux_${architecture.archive}`;
  const folderArchive = join(target, `${name}_folder.tar.gz`);
  setTimes(folder, seconds);
  writeArchive(dirname(folder), folderArchive, 4);
  const archive = join(target, `${name}.tar.gz`);
  const alone = join(work.path, "alone");
  put(join(alone, "cocoon-net"), singleFile(readFileSync(folderArchive)), 0o755);
  setTimes(alone, seconds);
  // What is packed already does not become smaller.
  writeArchive(alone, archive, 1);
  const deb = join(target, `cocoon-net_${version}_${architecture.debian}.deb`);
  buildDeb(root, deb, version, seconds, architecture);
  return { archive, folderArchive, deb };
}

function makeImages(target: string): Pick<Packages, "image" | "daemonImage"> {
  const release = { version: packageVersion(), seconds: sourceDate() };
  using work = workFolder();
  const folder = join(work.path, "package");
  layOutFolder(folder);
  const image = join(target, `cocoon-net-serve_${release.version}_amd64.oci.tar`);
  makeServeImage(folder, image, join(work.path, "serve"), release);
  const daemonImage = join(target, `cocoon-net_${release.version}_amd64.oci.tar`);
  makeDaemonImage(folder, daemonImage, join(work.path, "daemon"), release);
  return { image, daemonImage };
}

/** The broker's image; its programs come from the arm64 packages of this machine's apt sources. */
export function makeArm64Image(target: string): string {
  const release = { version: packageVersion(), seconds: sourceDate() };
  using work = workFolder();
  const folder = join(work.path, "package");
  layOutFolder(folder, ARM64);
  const image = join(target, `cocoon-net_${release.version}_arm64.oci.tar`);
  const system = unpackArm64(join(work.path, "debian"));
  makeDaemonImage(folder, image, join(work.path, "daemon"), release, system);
  return image;
}

const workFolder = () => mkdtempDisposableSync(join(tmpdir(), "cocoon-net-package-"));

/** Seconds since 1970 that every entry bears: SOURCE_DATE_EPOCH, else the time of the commit that is checked out. */
function sourceDate(): number {
  const given = process.env["SOURCE_DATE_EPOCH"] ?? commitDate();
  if (!/^\d{1,10}$/.test(given)) {
    throw new Error(
      `SOURCE_DATE_EPOCH is "${given}"; outside a git checkout set it to the release's time in seconds since 1970`,
    );
  }
  return Number(given);
}

function commitDate(): string {
  const words = ["log", "-1", "--format=%ct"];
  const { status, stdout } = spawnSync("git", words, { cwd: ROOT, encoding: "utf8" });
  return status === 0 ? stdout.trim() : "";
}

/** GNU tar in its own order, without owners and without gzip's time stamp. */
function writeArchive(folder: string, file: string, level: number): void {
  const options = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--format=gnu"];
  execFileSync("tar", [
    ...options,
    "-I",
    `gzip -n -${level}`,
    "-C",
    folder,
    "-cf",
    file,
    "cocoon-net",
  ]);
}

function checksumLine(file: string): string {
  const sum = createHash("sha256").update(readFileSync(file)).digest("hex");
  return `${sum}  ${basename(file)}\n`;
}

export function packageVersion(): string {
  const manifest: unknown = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  if (typeof manifest === "object" && manifest !== null && "version" in manifest) {
    return String(manifest.version);
  }
  throw new Error("package.json names no version");
}

if (import.meta.main) {
  const dist = join(ROOT, "dist");
  const arm64 = process.argv.includes("--arm64")
    ? [...Object.values(makeArchives(dist, ARM64)), makeArm64Image(dist)]
    : [];
  const made = makePackages(dist, arm64);
  for (const file of [
    made.archive,
    made.folderArchive,
    made.deb,
    made.image,
    made.daemonImage,
    ...arm64,
  ]) {
    process.stdout.write(
      `dist/${basename(file)}: ${(statSync(file).size / 1024 / 1024).toFixed(1)} MiB\n`,
    );
  }
}
