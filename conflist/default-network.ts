// Which network a container runtime takes as its default: the first configuration file by name.

import { readdir } from "node:fs/promises";
import { extname, join, resolve } from "node:path";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Report } from "#core/problems/row.ts";
import { readBounded } from "#state/read-bounded.ts";
import { BOOT_GATE } from "./boot-gate.ts";
import { type Conflist, containerNetwork, guestNetwork } from "./conflist.ts";
import { delegationOf, foreignBridgeOf } from "./rival-networks.ts";
import { readRuntimeFolders } from "./runtime-config.ts";
import { MAX_CONFLIST_BYTES } from "./write.ts";

/** The extensions that libcni lists. */
const extensions: readonly string[] = [".conf", ".conflist", ".json"];

export interface NetworkFile {
  readonly fileName: string;
  /** `undefined` when the file cannot be read as a CNI configuration; runtimes stumble over it or skip it. */
  readonly network: string | undefined;
  /** The bridge on which the network gives addresses that do not come from the broker. */
  readonly foreignBridge?: string;
  readonly delegatesTo?: "broker" | "next";
}

/** The folder's configuration files in the order in which runtimes take them; none when there is no folder. */
export async function listNetworks(folder: string): Promise<readonly NetworkFile[]> {
  const names = await listNames(folder);
  const files: NetworkFile[] = [];
  for (const fileName of names)
    files.push({ fileName, ...(await readNetwork(join(folder, fileName))) });
  return files.toSorted(byName);
}

/** The first file that is a configuration. */
export function defaultNetwork(files: readonly NetworkFile[]): NetworkFile | undefined {
  return files.find(({ network }) => network !== undefined);
}

/** The network that takes a runtime's new pods before ours can. Multus counts as the network to which it delegates. */
export function earlierNetwork(files: readonly NetworkFile[]): NetworkFile | undefined {
  const first = defaultNetwork(files.filter(({ delegatesTo }) => delegatesTo !== "next"));
  const isEarlier = first !== undefined && byName(first, containerNetwork) < 0;
  return isEarlier && first.delegatesTo !== "broker" && first.network !== containerNetwork.network
    ? first
    : undefined;
}

export interface DefaultChange {
  readonly before: NetworkFile | undefined;
  readonly after: NetworkFile | undefined;
  /** Another network was the default and would not be any more: wants `--make-default`. */
  readonly displaces: boolean;
}

/** What becomes of the default when the conflists are written into a folder with these files. */
export function defaultChange(
  files: readonly NetworkFile[],
  conflists: readonly Pick<Conflist, "fileName" | "network">[],
): DefaultChange {
  const ours = new Set(conflists.map(({ fileName }) => fileName));
  const before = defaultNetwork(files);
  const others = files.filter(({ fileName }) => !ours.has(fileName));
  const after = defaultNetwork([...others, ...conflists].toSorted(byName));
  const displaces =
    before !== undefined &&
    after !== undefined &&
    before.network !== after.network &&
    !ours.has(before.fileName);
  return { before, after, displaces };
}

/** Whether a new default network is nobody's loss: there is none yet, or it is ours. */
export function isDefaultFree(files: readonly NetworkFile[]): boolean {
  const standing = defaultNetwork(files);
  return standing === undefined || standing.fileName === containerNetwork.fileName;
}

/** Whether an installed runtime takes the folder's first file as its default. Podman and nerdctl choose theirs by name. */
export async function isReadInOrder(folder: string, root = "/"): Promise<boolean> {
  // A configuration that cannot be read shows that a runtime is installed.
  const runtimes = await readRuntimeFolders(root).catch(() => [{ conf: resolve(folder) }]);
  return runtimes.some(({ conf }) => conf === resolve(folder));
}

/** The default network that a runtime would lose to the VMs' one, which gives containers no address. */
export async function threatenedDefault(
  folder: string,
  root = "/",
): Promise<NetworkFile | undefined> {
  const { before, displaces } = defaultChange(await listNetworks(folder), [guestNetwork]);
  return displaces && (await isReadInOrder(folder, root)) ? before : undefined;
}

/** Why the VMs' conflist is missing beside a {@link threatenedDefault}, and what to do. */
export const withheldInWords = ({ network, fileName }: NetworkFile): Report =>
  problemOf("guest conflist/withheld", {
    guestFile: guestNetwork.fileName,
    guestNetwork: guestNetwork.network,
    network: network ?? "",
    file: fileName,
  });

/** Whether a runtime would take the VMs' network for its containers, if it were written beside these files. */
export const wouldGuestsBeDefault = (files: readonly NetworkFile[]): boolean =>
  defaultChange(files, [guestNetwork]).after?.fileName === guestNetwork.fileName;

/** The default network that our containers' one would replace although nobody agreed; `undefined`: ours may be written. */
export function keptDefault(
  files: readonly NetworkFile[],
  makeDefault: boolean | undefined,
): NetworkFile | undefined {
  const { before, displaces } = defaultChange(files, [containerNetwork]);
  return displaces && makeDefault !== true ? before : undefined;
}

/** Notes the operator's consent in pool.json, where a running broker finds it. */

/** What the operator is told of {@link keptDefault}. */
export function keptInWords({ network, fileName }: NetworkFile): string {
  const use =
    network === guestNetwork.network
      ? `containerd and CRI-O use the first file, ${fileName}, which gives containers no address`
      : `containers use ${network} (${fileName}) by default`;
  const byName = /podman|nerdctl/.test(fileName)
    ? `. Podman and nerdctl keep their own default even then, and need --network ${containerNetwork.network}; podman with netavark cannot use it`
    : "";
  return `${containerNetwork.fileName} is not written: ${use}, and changing the default needs your consent${byName}`;
}

/** Byte order, as Go sorts names. */
function byName(one: { readonly fileName: string }, other: { readonly fileName: string }): number {
  return Buffer.compare(Buffer.from(one.fileName), Buffer.from(other.fileName));
}

async function listNames(folder: string): Promise<readonly string[]> {
  try {
    const entries = await readdir(folder, { withFileTypes: true });
    return entries
      .filter((entry) => !entry.isDirectory() && extensions.includes(extname(entry.name)))
      .map(({ name }) => name)
      .filter((name) => name !== BOOT_GATE);
  } catch (thrown) {
    if (thrown instanceof Error && "code" in thrown && thrown.code === "ENOENT") return [];
    const message = `cannot read the CNI configuration folder ${folder}: ${toBrokerError(thrown).message}`;
    throw new BrokerError("system-failure", message, {
      hint: "name the right folder with --cni-conf-dir",
      cause: thrown,
    });
  }
}

async function readNetwork(path: string): Promise<Omit<NetworkFile, "fileName">> {
  try {
    const content: unknown = JSON.parse((await readBounded(path, MAX_CONFLIST_BYTES)) ?? "");
    const named = typeof content === "object" && content !== null && "name" in content;
    const network = named && typeof content.name === "string" ? content.name : undefined;
    const foreignBridge = foreignBridgeOf(content);
    const delegatesTo = network === containerNetwork.network ? undefined : delegationOf(content);
    return {
      network,
      ...(foreignBridge !== undefined && { foreignBridge }),
      ...(delegatesTo !== undefined && { delegatesTo }),
    };
  } catch {
    // Not a configuration, whatever the reason: the type says so, and the command lists it.
    return { network: undefined };
  }
}
