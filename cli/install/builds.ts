// Installed copies of the program. Each build has its own folder, because a running broker loads some modules only later.

import { createHash } from "node:crypto";
import { existsSync, readFileSync, readdirSync, readlinkSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import * as z from "zod/mini";
import { BrokerError, orUndefined } from "#core/errors.ts";
import type { Copy } from "./items.ts";

/** Written by the build: for each file of the program, its source relative to the folder of this list. */
const FILE_LIST = "files.json";
const fileList = z.record(z.string().check(z.regex(/^(?!.*\.\.\/)/)), z.string());
const BUILD_NAME = /^[0-9a-f]{16}$/;
/** The .deb, the folder archive and the single file put the program here. */
const PACKAGE_FOLDERS = ["/usr/lib/cocoon-net", "/usr/lib/cocoon-net-unpacked"];

export interface Build {
  /** The folder that the installed command runs from. */
  readonly folder: string;
  /** Empty when the program runs where it is. */
  readonly files: readonly Copy[];
}

/** The folder that all builds of one installation share. */
export const homeOf = (folder: string): string =>
  BUILD_NAME.test(basename(folder)) ? dirname(folder) : folder;

/** For a program that npm has installed, the home beside its node_modules. */
export const npmHomeOf = (folder: string): string | undefined =>
  /^(.*)\/node_modules\/cocoon-net\/dist\/npm$/.exec(folder)?.[1]?.concat("/cocoon-net");

export const buildsIn = (home: string): readonly string[] =>
  readdirSync(home)
    .filter((name) => BUILD_NAME.test(name))
    .map((name) => join(home, name));

/** Plans a copy of `from` below `home`. A package needs no copy, and an earlier release has no list to copy by. */
export function planBuild(from: string, home: string): Build {
  const list = join(from, FILE_LIST);
  if ([home, ...PACKAGE_FOLDERS].includes(homeOf(from)) || !existsSync(list))
    return { folder: from, files: [] };
  const sources = Object.entries(readList(list));
  const files = sources.map(([name, source]) => copyOf(join(from, source), name));
  const copied = JSON.stringify(Object.fromEntries(sources.map(([name]) => [name, name])));
  files.push({ ...copyOf(list, FILE_LIST), content: Buffer.from(copied) });
  const hash = createHash("sha256");
  for (const { to, content } of files) hash.update(to).update(content);
  const folder = join(home, hash.digest("hex").slice(0, 16));
  return { folder, files: files.map((file) => ({ ...file, to: join(folder, file.to) })) };
}

/** Reads the source now, so that a missing file stops the installation before it changes anything. */
export function copyOf(from: string, to: string): Copy {
  const found = statSync(from, { throwIfNoEntry: false });
  if (found?.isFile() !== true) throw notBuilt(`${from} is missing`);
  const mode = (found.mode & 0o100) === 0 ? 0o644 : 0o755;
  return { kind: "copy", from, to, content: readFileSync(from), mode };
}

function readList(path: string): Readonly<Record<string, string>> {
  try {
    return fileList.parse(JSON.parse(readFileSync(path, "utf8")));
  } catch {
    throw notBuilt(`${path} is not a list of the program's files`);
  }
}

const notBuilt = (message: string): BrokerError =>
  new BrokerError("invalid-config", message, {
    hint: "run make build, or name the folder of a complete build with --from",
  });

/** The builds beside `folder` that neither `command` nor a running process uses. */
export function unusedBuilds(folder: string, command: string): readonly string[] {
  if (!existsSync(homeOf(folder))) return [];
  const processes = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  const used = [command, ...processes.map((pid) => `/proc/${pid}/exe`)].map(targetOf);
  return buildsIn(homeOf(folder)).filter(
    (build) => build !== folder && !used.some((path) => path.includes(`/${basename(build)}/`)),
  );
}

/** Empty for what is no link, for a kernel thread, and for a process that has ended. */
const targetOf = (link: string): string => orUndefined(() => readlinkSync(link)) ?? "";
