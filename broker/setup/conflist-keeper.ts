// Task: keeps both conflists as they should be, from when the broker can serve what they promise.

import { hasCocoon, openBootGate, removeBootGate } from "#conflist/boot-gate.ts";
import { type Conflist, containerNetwork } from "#conflist/conflist.ts";
import { buildContainerNetwork } from "#conflist/container-network.ts";
import {
  defaultNetwork,
  earlierNetwork,
  keptDefault,
  keptInWords,
  listNetworks,
  threatenedDefault,
  withheldInWords,
  wouldGuestsBeDefault,
} from "#conflist/default-network.ts";
import {
  type GuestNetworkConfig,
  planGuestNetwork,
  rememberGuestMtu,
} from "#conflist/guest-network.ts";
import { containerConfFolder, pluginFolders } from "#conflist/plugin-folders.ts";
import { writeReadyFile } from "#conflist/ready-file.ts";
import { conflistDiffers, writeConflist } from "#conflist/write.ts";
import type { Config } from "#config/load.ts";
import { hasKubelet, hostRoot } from "#state/image.ts";
import { readPoolFile } from "#state/pool-file.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import type { BridgeMtu } from "./bridge-mtu.ts";

/** Between two looks where nobody tells of changes: drift is repaired within 15 s. */
const PERIOD = 10 * SECOND;
/** While a Kubernetes node waits for its range, and is NotReady. */
const WAITING = SECOND;

export interface ConflistsOptions {
  readonly config: GuestNetworkConfig &
    Pick<
      Config,
      | "bootGate"
      | "bridge"
      | "cniBinDir"
      | "cniConfDir"
      | "kubernetes"
      | "poolFile"
      | "socket"
      | "sources"
      | "spoolPath"
      | "vmsOnly"
    >;
  readonly health: Pick<Health, "warn" | "clear" | "unconfirmed">;
  readonly mtu: BridgeMtu;
  readonly wrote: (fileName: string) => void;
  /** Calls back when something in the folders changes; answers whether it can. */
  readonly follow: (folders: ReadonlySet<string>, changed: () => void) => boolean;
  readonly trouble: ReportTrouble;
}

const ABOUT = "default network";
const ABOUT_GUESTS = "guest conflist";

export function createConflists(options: ConflistsOptions): Keeper {
  const { config, health, mtu, wrote, trouble } = options;
  let mayBeDefault = false;
  let hasBeenReady = false;
  const isReady = (): boolean => hasBeenReady || health.unconfirmed === undefined;
  const wantsGate = (): boolean =>
    config.kubernetes && config.bootGate && !config.vmsOnly && !hasCocoon(hostRoot());

  /** Rejects when a plugin of the chain is missing or the folder cannot be written. */
  async function writeForContainers(confFolder: string, isGated: boolean): Promise<void> {
    mayBeDefault ||= await isAgreed(confFolder);
    if (!mayBeDefault) return;
    const { bridge, socket, spoolPath: spool } = config;
    const { conflist, problem } = await buildContainerNetwork({
      bridge,
      mtu: mtu.value,
      socket,
      spool,
      confFolder,
      kubernetes: config.kubernetes || hasKubelet(),
      pluginFolders: await pluginFolders(config.cniBinDir),
    });
    await put(confFolder, conflist);
    if (isGated) await openBootGate(confFolder, socket, conflist.text);
    if (problem !== undefined) throw problem;
  }

  /** A Kubernetes node turns Ready with any conflist, and the VMs' one gives pods no address. */
  async function writeForGuests(folder: string, runtimeFolder: string): Promise<void> {
    const hasPods = config.vmsOnly || hasKubelet();
    if (hasPods && folder === runtimeFolder && wouldGuestsBeDefault(await listNetworks(folder)))
      return health.warn(ABOUT_GUESTS, problemOf("guest conflist/first", { folder }));
    const threatened = await threatenedDefault(folder);
    if (threatened !== undefined) return health.warn(ABOUT_GUESTS, withheldInWords(threatened));
    health.clear(ABOUT_GUESTS);
    const conflist = await planGuestNetwork(config, mtu.value);
    await put(folder, conflist);
    await rememberGuestMtu(config.guestMtuPath, conflist);
  }

  /** The file dates from before `vms-only`. The broker does not remove it, because pods may still use it. */
  async function reportLeftover(folder: string): Promise<void> {
    const { fileName } = containerNetwork;
    if (defaultNetwork(await listNetworks(folder))?.fileName !== fileName)
      return health.clear(ABOUT);
    health.warn(ABOUT, problemOf("default network/vms-only", { file: fileName, folder }));
  }

  /** Such a network does not know our leases, so it can give a pod an address that is in use. */
  async function reportRivals(folder: string): Promise<void> {
    const files = await listNetworks(folder);
    const rival = files.find(({ foreignBridge }) => foreignBridge === config.bridge);
    if (rival === undefined) return health.clear("other-allocator");
    const facts = {
      network: rival.network ?? "",
      bridge: config.bridge,
      file: `${folder}/${rival.fileName}`,
    };
    health.warn("other-allocator", {
      ...problemOf("other-allocator", facts),
      severity: rival === defaultNetwork(files) ? "problem" : "warning",
    });
  }

  /** On other nodes, such as GKE's, the pods are meant to use another network. */
  async function reportEarlier(folder: string): Promise<void> {
    const isForPods = config.kubernetes && !config.vmsOnly;
    const earlier = isForPods ? earlierNetwork(await listNetworks(folder)) : undefined;
    // A network on our bridge is reported as another allocator.
    if (earlier === undefined || earlier.foreignBridge === config.bridge)
      return health.clear("earlier-network");
    const facts = { network: earlier.network ?? "", file: `${folder}/${earlier.fileName}` };
    health.warn("earlier-network", problemOf("earlier-network", facts));
  }

  /** Read anew until it is so: the operator may agree while the broker runs. */
  async function isAgreed(folder: string): Promise<boolean> {
    const pool = await readPoolFile(config.poolFile);
    const kept = keptDefault(await listNetworks(folder), pool?.makeDefault);
    if (kept === undefined) health.clear(ABOUT);
    else health.warn(ABOUT, problemOf(ABOUT, { why: keptInWords(kept) }));
    return kept === undefined;
  }

  async function put(folder: string, conflist: Conflist): Promise<void> {
    if (!(await conflistDiffers(folder, conflist))) return;
    await writeConflist(folder, conflist);
    wrote(conflist.fileName);
  }

  const keeper: Keeper = createKeeper({
    name: "conflists",
    ...whileItLasts(trouble, "conflist"),
    async look() {
      const folder = await containerConfFolder(config);
      // Before the reading: what changes during it is read again.
      const followed = options.follow(new Set([folder, config.cniConfDir]), () => keeper.touch());
      const isGated = wantsGate();
      if (!isGated) await removeBootGate(folder);
      await reportRivals(folder);
      await reportEarlier(folder);
      // A new Kubernetes node turns Ready with its first conflist.
      if (config.kubernetes && !isReady()) return WAITING;
      try {
        // First, because a runtime takes the first network it finds, and the VMs' network gives containers no address.
        if (config.vmsOnly) await reportLeftover(folder);
        else await writeForContainers(folder, isGated);
      } finally {
        await writeForGuests(config.cniConfDir, folder);
        if (!hasBeenReady && isReady()) {
          await writeReadyFile(config.socket);
          hasBeenReady = true;
        }
      }
      if (!followed || !hasBeenReady || !(mayBeDefault || config.vmsOnly)) return PERIOD;
      // Cocoon may be installed later.
      return isGated ? MINUTE : undefined;
    },
  });
  mtu.onChange(() => keeper.touch());
  return keeper;
}
