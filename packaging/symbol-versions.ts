// What an ELF file asks of the C and C++ libraries it meets, read from its version needs (.gnu.version_r; gABI, LSB 5 part 10).

import { execFileSync } from "node:child_process";

/** The newest versions that a package may need: those of its Node, which RHEL 8 and Debian 10 have. */
export const NEWEST_ALLOWED: Readonly<Record<string, string>> = {
  GLIBC: "2.28",
  GLIBCXX: "3.4.25",
  CXXABI: "1.3.11",
  GCC: "7.0.0",
};

const ELF_MAGIC = 0x7f454c46;

export function isElf(file: Buffer): boolean {
  return file.length >= 64 && file.readUInt32BE(0) === ELF_MAGIC;
}

/** The output of readelf(1), which reads the files of any processor. Throws for a file that is not ELF. */
export const readElf = (words: readonly string[]): string =>
  execFileSync("readelf", ["--wide", ...words], {
    encoding: "utf8",
    env: { ...process.env, LC_ALL: "C" },
    maxBuffer: 2 ** 26,
    stdio: "pipe",
  });

/** Every version the file needs, such as GLIBC_2.34, sorted; empty for a static executable. */
export function versionNeeds(path: string): string[] {
  // In the versions that a file defines, the flags stand before the name.
  const needs = readElf(["--version-info", path]).match(/(?<=Name: )\S+(?= +Flags:)/g);
  return [...new Set(needs)].toSorted();
}

/** Those of `needs` that are newer than NEWEST_ALLOWED, or of a family that has no bound. */
export function tooNew(needs: readonly string[]): string[] {
  return needs.filter((need) => {
    // Also refused: GLIBC_ABI_DT_RELR and the like, which have no number and came after 2.35.
    const [, family = "", version = ""] = /^([A-Z]+)_(\d+(?:\.\d+)*)$/.exec(need) ?? [];
    const bound = NEWEST_ALLOWED[family];
    return bound === undefined || compareVersions(version, bound) > 0;
  });
}

/** Positive when `one` is the newer; missing parts count as 0. */
export function compareVersions(one: string, other: string): number {
  const ours = one.split(".").map(Number);
  const theirs = other.split(".").map(Number);
  for (let part = 0; part < Math.max(ours.length, theirs.length); part += 1) {
    const difference = (ours[part] ?? 0) - (theirs[part] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
