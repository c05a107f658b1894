// Where CNI plugins are: in the folders that the container runtime's own configuration names, else in the two usual ones.

import { access } from "node:fs/promises";
import { join } from "node:path";
import { BrokerError } from "#core/errors.ts";
import { readRuntimeFolders } from "./runtime-config.ts";

/** Of Kubernetes' packages, and of the distributions'. */
const USUAL_FOLDERS = ["/opt/cni/bin", "/usr/lib/cni"];

/** `asked` is the setting, and wins. Throws a BrokerError where a configuration cannot be read. */
export async function pluginFolders(
  asked: string | undefined,
  root = "/",
): Promise<readonly string[]> {
  if (asked !== undefined) return [asked];
  const folders = new Set((await readRuntimeFolders(root)).flatMap(({ plugins }) => plugins));
  return folders.size === 0 ? USUAL_FOLDERS : [...folders];
}

export interface ConfFolderSetting {
  readonly cniConfDir: string;
  readonly sources?: { readonly cniConfDir: string };
}

/**
 * The folder of the containers' conflist: `--cni-conf-dir` if it is set, else the one that the runtime reads.
 * The VMs' conflist always goes to `--cni-conf-dir`, because Cocoon does not follow a runtime's configuration.
 */
export async function containerConfFolder(
  { cniConfDir, sources }: ConfFolderSetting,
  root = "/",
): Promise<string> {
  if (sources?.cniConfDir !== "default") return cniConfDir;
  // `pluginFolders` reports an unreadable configuration. It must not stop init or teardown.
  const [runtime] = await readRuntimeFolders(root).catch(() => []);
  return runtime?.conf ?? cniConfDir;
}

/** Every folder that may hold a conflist of ours. */
export const confFolders = async (setting: ConfFolderSetting): Promise<readonly string[]> => [
  ...new Set([await containerConfFolder(setting), setting.cniConfDir]),
];

/** The plugin's path in the first of the folders that has it, as a runtime looks for it. Throws a BrokerError where none has. */
export async function findPlugin(plugin: string, folders: readonly string[]): Promise<string> {
  const path = await firstThere(plugin, folders);
  if (path !== undefined) return path;
  throw new BrokerError("system-failure", `${plugin} is not in ${folders.join(" nor in ")}`, {
    hint: await waysToGet(plugin, folders),
  });
}

async function waysToGet(plugin: string, folders: readonly string[]): Promise<string> {
  if (plugin === "cocoon-ipam") return "put it there with cocoon-net install";
  const elsewhere = await firstThere(plugin, USUAL_FOLDERS);
  return elsewhere === undefined
    ? "install the package containernetworking-plugins, or name the plugins' folder with --cni-bin-dir"
    : `the container runtime does not search its folder: ln -s ${elsewhere} ${folders[0]}/`;
}

async function firstThere(plugin: string, folders: readonly string[]): Promise<string | undefined> {
  for (const path of folders.map((folder) => join(folder, plugin)))
    if (
      await access(path).then(
        () => true,
        () => false,
      )
    )
      return path;
  return undefined;
}
