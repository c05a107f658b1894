// Another revision of the project, built for a comparison.

import { existsSync } from "node:fs";
import { mkdir, symlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { run } from "#test/kit/process.ts";

const ROOT = resolve(import.meta.dirname, "..");
const BUILD_LIMIT_MS = 1_200_000;

export const build = (cwd = ROOT): Promise<string> =>
  run([process.execPath, "build.ts"], { cwd, limit: BUILD_LIMIT_MS });

/**
 * Builds the revision inside `parent`, with this checkout's packages, and returns its `dist` folder.
 * `revision` may also be the folder of a checkout that is built already.
 */
export async function buildRevision(revision: string, parent: string): Promise<string> {
  const built = join(resolve(revision), "dist");
  if (existsSync(built)) return built;
  const [path, archive] = [join(parent, "checkout"), join(parent, "checkout.tar")];
  await mkdir(path);
  await run(["git", "archive", "--output", archive, revision], { cwd: ROOT });
  await run(["tar", "xf", archive], { cwd: path });
  await symlink(join(ROOT, "node_modules"), join(path, "node_modules"));
  await build(path);
  return join(path, "dist");
}
