// What the broker will write for the container runtime when it serves, and whether the operator agreed to it.

import { join } from "node:path";
import { containerChain, containerNetwork, guestNetwork } from "#conflist/conflist.ts";
import {
  type DefaultChange,
  type NetworkFile,
  defaultChange,
  isDefaultFree,
  isReadInOrder,
  keptDefault,
  keptInWords,
  listNetworks,
  threatenedDefault,
  withheldInWords,
} from "#conflist/default-network.ts";
import { chooseGuestChecks } from "#conflist/guest-checks.ts";
import { planGuestNetwork } from "#conflist/guest-network.ts";
import { containerConfFolder, findPlugin } from "#conflist/plugin-folders.ts";
import { writeConflist } from "#conflist/write.ts";
import { uplinkMtu } from "#broker/offline/uplink-mtu.ts";
import { inWords, toBrokerError } from "#core/errors.ts";
import type { Config } from "#config/load.ts";
import { isInImage } from "#state/image.ts";
import type { PoolFile } from "#state/pool-file.ts";

export interface NodeNetworks {
  /** Paths, in the order in which they are written. */
  readonly conflists: readonly string[];
  readonly defaultNetwork: DefaultChange;
  /** Recorded in pool.json. */
  readonly makeDefault: boolean;
  readonly warnings: readonly string[];
}

export async function planNetworks(
  config: Pick<Config, "cniBinDir" | "cniConfDir" | "makeDefault" | "sources" | "vmsOnly">,
  existing: PoolFile | undefined,
): Promise<NodeNetworks> {
  const folder = await containerConfFolder(config);
  const folderOf = (network: NetworkFile): string =>
    network === guestNetwork ? config.cniConfDir : folder;
  const files = await listNetworks(folder);
  const { vmsOnly } = config;
  const makeDefault =
    config.makeDefault || existing?.makeDefault === true || (!vmsOnly && isDefaultFree(files));
  const kept = vmsOnly ? undefined : keptDefault(files, makeDefault);
  const forContainers = kept === undefined && !vmsOnly ? [containerNetwork] : [];
  const threatened =
    forContainers.length > 0 && folder === config.cniConfDir
      ? undefined
      : await threatenedDefault(config.cniConfDir);
  const written = threatened === undefined ? [...forContainers, guestNetwork] : forContainers;
  const change = defaultChange(
    files,
    written.filter((network) => folderOf(network) === folder),
  );
  return {
    conflists: written.map((network) => join(folderOf(network), network.fileName)),
    defaultNetwork: change,
    makeDefault,
    warnings: [
      ...(kept === undefined ? [] : warningsOf(kept, change)),
      ...(threatened === undefined ? [] : [withheldText(threatened)]),
      ...(await missingPlugins(config.cniBinDir)),
    ],
  };
}

/**
 * Writes the VMs' conflist after `init` or `adopt`, as the Go version does. Returns a line for the operator.
 * An existing file stays: the broker reads the Go version's guard settings from it.
 */
export async function writeGuestNetwork(config: Config, root = "/"): Promise<string> {
  const { cniConfDir: folder } = config;
  const path = join(folder, guestNetwork.fileName);
  try {
    const files = await listNetworks(folder);
    if (files.some(({ fileName }) => fileName === guestNetwork.fileName)) return "";
    const { after, displaces } = defaultChange(files, [guestNetwork]);
    const isFirst = after?.fileName === guestNetwork.fileName;
    // The image cannot see the host's runtime, and runs only where there is one.
    const isRead = async (): Promise<boolean> =>
      config.vmsOnly || isInImage() || (await isReadInOrder(folder, root));
    const threatened = await threatenedDefault(folder, root);
    if (threatened !== undefined)
      return `${path} is not written yet: it would become the container runtime's default network, instead of ${threatened.network}. The broker writes it once another file sorts before it.\n`;
    if (displaces)
      return `${path} is not written yet: it would become the container runtime's default network, and it gives containers no address. The broker writes it when it starts.\n`;
    // The plan has named the files that the broker writes.
    if (isFirst && (await isRead())) return "";
    const guests = { ...config, ...(await chooseGuestChecks(config)) };
    await writeConflist(folder, await planGuestNetwork(guests, await uplinkMtu(config.poolFile)));
    return `wrote ${path}\n`;
  } catch (thrown) {
    // The node has its pool by now, and the broker retries the write.
    return `warning: ${path} is not written yet: ${inWords(toBrokerError(thrown))}\n`;
  }
}

/** Checks the folder that `--cni-bin-dir` names. */
async function missingPlugins(folder: string | undefined): Promise<readonly string[]> {
  if (folder === undefined) return [];
  const results = await Promise.allSettled(
    containerChain.map((plugin) => findPlugin(plugin, [folder])),
  );
  return results.flatMap((result) =>
    result.status === "rejected" ? inWords(toBrokerError(result.reason)) : [],
  );
}

function withheldText(threatened: NetworkFile): string {
  const { what, why, next } = withheldInWords(threatened);
  return `${what}: ${why}; ${next}`;
}

const warningsOf = (kept: NetworkFile, { displaces }: DefaultChange): readonly string[] => [
  `${keptInWords(kept)}; agree with --make-default`,
  ...(displaces
    ? [
        `${guestNetwork.fileName} is written before ${kept.fileName}. Podman and nerdctl choose their network by name and are not affected. containerd or CRI-O would use the first file, which gives containers no address`,
      ]
    : []),
];
