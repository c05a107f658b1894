// Completes the configuration with what the node remembers in guards.json. The broker and the commands use the same result.

import type { Config } from "#config/load.ts";
import { omitsDrops } from "#config/pool-overrides.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { type GuardSettings, NEW_NODE, chooseGuestChecks } from "./guest-checks.ts";

export type ResolvedConfig = Config & GuardSettings;

/** A remembered value that differs from a new node's has the source `guards.json`. Throws if a file is damaged. */
export async function resolveSettings(asked: Config): Promise<ResolvedConfig> {
  const guards = await chooseGuestChecks(asked);
  const sources = { ...asked.sources };
  for (const name of Object.keys(NEW_NODE) as (keyof typeof NEW_NODE)[]) {
    const isRemembered = sources[name] === "default" && guards[name] !== undefined;
    if (isRemembered && guards[name] !== NEW_NODE[name]) sources[name] = "guards.json";
  }
  // Once the settings block all that pool.json blocks, the upgrade has nothing left to keep.
  const pool = guards.keepsPoolDrops && (await readPoolFile(asked.poolFile));
  const keepsPoolDrops = pool && !omitsDrops(pool, asked) ? undefined : guards.keepsPoolDrops;
  return { ...asked, ...guards, sources, keepsPoolDrops };
}
