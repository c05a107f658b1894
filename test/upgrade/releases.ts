// The released commits, built from the repository's history with their own dependencies.

import { existsSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { machineNetwork } from "#test/kit/machine-network.ts";
import { run } from "#test/kit/process.ts";

export const RELEASES = [
  { commit: "11a00a46", hasCluster: false },
  { commit: "38001671", hasCluster: true },
  { commit: "a7482ab1", hasCluster: true },
  { commit: "382ccd24", hasCluster: true },
  { commit: "2e6e37c4", hasCluster: true },
];

const ROOT = resolve(import.meta.dirname, "../..");
const BUILD_LIMIT_MS = 1_200_000;

/** Returns the release's `dist` folder. The build is cached. A shallow clone needs `git fetch --unshallow` first. */
export async function buildRelease(commit: string): Promise<string> {
  const cwd = join(ROOT, ".setup/releases", commit);
  if (!existsSync(join(cwd, "built"))) {
    await rm(cwd, { recursive: true, force: true });
    await mkdir(cwd, { recursive: true });
    await run(["git", "archive", "--output", join(cwd, "source.tar"), commit], { cwd: ROOT });
    for (const command of [
      ["tar", "xf", "source.tar"],
      ["test/setup/npm.sh"],
      [process.execPath, "build.ts"],
    ])
      await machineNetwork.exec(command, { cwd, limit: BUILD_LIMIT_MS });
    await writeFile(join(cwd, "built"), "");
  }
  return join(cwd, "dist");
}
