// CNI networks that cannot work without cocoon-net. `uninstall` disables them by renaming, and `install` enables them again.

import { existsSync, globSync, renameSync } from "node:fs";
import { join } from "node:path";
import { containerNetwork, guestNetwork } from "#conflist/conflist.ts";
import { keptDefault, listNetworks, threatenedDefault } from "#conflist/default-network.ts";
import { MAX_CONFLIST_BYTES } from "#conflist/write.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { readBoundedSync } from "#state/read-bounded.ts";

/** Runtimes ignore a file with this ending. */
export const DISABLED = ".cocoon-net-disabled";

/** Includes the guests' network: as the runtime's default, it would give containers no address. */
export async function dependentNetworks(folder: string): Promise<readonly string[]> {
  return (await listNetworks(folder)).flatMap(({ fileName, network }) => {
    if (network === undefined) return [];
    const path = join(folder, fileName);
    const usesPlugin = /"type"\s*:\s*"cocoon-ipam"/.test(
      readBoundedSync(path, MAX_CONFLIST_BYTES) ?? "",
    );
    return usesPlugin || network === guestNetwork.network ? [path] : [];
  });
}

/** The original paths of disabled networks. Each of ours stays disabled where it would become the default without consent. */
export async function restorableNetworks(
  folder: string,
  poolFile: string,
): Promise<readonly string[]> {
  const disabled = globSync(`*${DISABLED}`, { cwd: folder });
  const pool = disabled.length === 0 ? undefined : await readPoolFile(poolFile);
  if (pool === undefined) return [];
  const displaces = keptDefault(await listNetworks(folder), pool.makeDefault) !== undefined;
  const names = disabled.map((name) => name.slice(0, -DISABLED.length));
  const isOursFirst = !displaces && names.includes(containerNetwork.fileName);
  const threatens = !isOursFirst && (await threatenedDefault(folder)) !== undefined;
  return names
    .filter((name) => !threatens || name !== guestNetwork.fileName)
    .filter((name) => !displaces || name !== containerNetwork.fileName)
    .map((name) => join(folder, name))
    .filter((path) => !existsSync(path));
}

export const disableNetwork = (path: string): void => renameSync(path, path + DISABLED);
export const restoreNetwork = (path: string): void => renameSync(path + DISABLED, path);
