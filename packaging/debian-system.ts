// The Debian system whose programs and libraries go into an image: the build machine, or packages of another processor.

import { execFileSync, spawnSync } from "node:child_process";
import { globSync, lstatSync, mkdirSync, readlinkSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { readElf } from "./symbol-versions.ts";

export interface DebianSystem {
  readonly architecture: "amd64" | "arm64";
  /** The name of its library folders. */
  readonly triplet: string;
  /** The folder that holds its files. */
  readonly root: string;
  /** The packages of these files, for their licences. */
  packagesOf(files: readonly string[]): Iterable<string>;
}

export const BUILD_MACHINE: DebianSystem = {
  architecture: "amd64",
  triplet: "x86_64-linux-gnu",
  root: "/",
  packagesOf(files) {
    // dpkg knows a file either below /usr or below /, and exits with 1 for the other name.
    const names = files
      .map((file) => realpathSync(file))
      .flatMap((file) => [file, file.replace(/^\/usr/, "")]);
    const { stdout, error } = spawnSync("dpkg-query", ["--search", ...names], { encoding: "utf8" });
    if (error !== undefined) throw error;
    return new Set(stdout.match(/^[\w.+-]+(?=:)/gm) ?? []);
  },
};

const PACKAGES =
  "dash coreutils iproute2 iptables nftables dnsmasq-base util-linux containernetworking-plugins libstdc++6";

/** Downloads from the machine's apt sources into the empty folder `work`. The machine's own package lists stay as they are. */
export function unpackArm64(work: string): DebianSystem {
  const root = join(work, "root");
  for (const name of ["lists/partial", "archives/partial", "root"])
    mkdirSync(join(work, name), { recursive: true, mode: 0o755 });
  writeFileSync(join(work, "status"), "");
  const options = [
    "APT::Architecture=arm64",
    "APT::Architectures=arm64",
    "APT::Sandbox::User=root",
    "Debug::NoLocking=true",
    `Dir::State::Lists=${work}/lists`,
    `Dir::State::Status=${work}/status`,
    `Dir::Cache=${work}`,
    `Dir::Cache::Archives=${work}/archives`,
  ].map((option) => `-o${option}`);
  const apt = (words: string) => execFileSync("apt-get", ["-qq", ...options, ...words.split(" ")]);
  apt("update");
  apt(`install --download-only --no-install-recommends ${PACKAGES}`);
  const archives = globSync("*.deb", { cwd: join(work, "archives") });
  for (const name of archives) execFileSync("dpkg-deb", ["-x", join(work, "archives", name), root]);
  const names = archives.map((name) => name.split("_")[0] ?? "");
  return { architecture: "arm64", triplet: "aarch64-linux-gnu", root, packagesOf: () => names };
}

const MAX_LINKS = 16;

/** The path in the system after its links are followed; undefined where it has no such file. */
export function realPathIn({ root }: DebianSystem, path: string): string | undefined {
  let current = path;
  for (let links = 0; links < MAX_LINKS; links++) {
    // Unpacked packages have no /lib that links to /usr/lib.
    const found = [current, join("/usr", current)].find((one) =>
      lstatSync(join(root, one), { throwIfNoEntry: false }),
    );
    if (found === undefined || !lstatSync(join(root, found)).isSymbolicLink()) return found;
    const folder = resolve(
      "/",
      relative(realpathSync(root), realpathSync(join(root, dirname(found)))),
    );
    current = resolve(folder, readlinkSync(join(root, found)));
  }
  return undefined;
}

/** Where the system's file is on the build machine. */
export function fileOf(system: DebianSystem, path: string): string {
  const real = realPathIn(system, path);
  if (real === undefined) throw new Error(`The image needs ${path} for ${system.architecture}.`);
  return join(system.root, real);
}

/** The loader and the libraries that these ELF files of the build machine need, as paths in the system. */
export function librariesOf(system: DebianSystem, files: readonly string[]): readonly string[] {
  const found = new Set<string>();
  for (let next = files; next.length > 0;) {
    const text = readElf(["--dynamic", "--segments", ...next]);
    const needed = (text.match(/(?<=Shared library: \[|program interpreter: )[^\]]+/g) ?? [])
      .map((name) => resolve("/lib", system.triplet, name))
      .filter((path) => !found.has(path) && found.add(path));
    next = needed.map((path) => fileOf(system, path));
  }
  return [...found];
}
