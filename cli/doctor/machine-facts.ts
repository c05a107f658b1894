// Facts of this machine that doctor's checks look at; gathering them changes nothing.

import { constants, existsSync, readFileSync, readdirSync } from "node:fs";
import { access, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readHostAddresses } from "#provision/host-addresses.ts";
import { containerChain } from "#conflist/conflist.ts";
import { missingForCocoon } from "#conflist/cocoon-plugins.ts";
import { type NetworkFile, listNetworks } from "#conflist/default-network.ts";
import { containerConfFolder, findPlugin, pluginFolders } from "#conflist/plugin-folders.ts";
import { probePlugin } from "#conflist/probe.ts";
import { type BrokerError, orUndefined, toBrokerError } from "#core/errors.ts";
import { linkNames } from "#provision/local-facts.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import type { ApiClient } from "#api/client.ts";
import type { NodeItem, StatusAnswer } from "#api/contract.ts";
import type { Problem } from "#api/problems.ts";
import { problemsOf } from "#cli/problem-text.ts";
import {
  type FirewallDrop,
  firewallDrops,
  pathsToMoved,
  sampleGuests,
} from "#broker/offline/firewall-drops.ts";
import { type FrontBridgeFacts, gatherFrontBridges } from "#broker/offline/front-bridges.ts";
import { goLeftovers } from "#broker/offline/go-leftovers.ts";
import { type Config, searchPath } from "#config/load.ts";
import { type DhcpListener, dhcpListeners } from "./dhcp-listeners.ts";
import { type UplinkFacts, gatherUplinks } from "./uplink-facts.ts";

export interface PluginFacts {
  readonly plugin: string;
  readonly versions: readonly string[];
  /** Why it has none. */
  readonly fault?: Pick<BrokerError, "message" | "hint">;
}

export interface MachineFacts {
  /** Effective capabilities as a bit mask (capabilities(7)). */
  readonly capabilities: bigint;
  readonly bridgeSupport: boolean;
  readonly ipForward: string | undefined;
  readonly iptables: boolean;
  readonly nft: boolean;
  /** What guests need and firewalls of this host drop; in words why that could not be read. */
  readonly firewallDrops: readonly FirewallDrop[] | string;
  /** Commands that remove what the Go version left. */
  readonly goLeftovers: readonly string[][];
  /** IPv4 addresses of the bridge as 10.88.100.1/24; undefined when there is no such link. */
  readonly bridgeAddresses: readonly string[] | undefined;
  readonly bridgePorts: readonly string[];
  readonly frontBridges: FrontBridgeFacts;
  /** Who is bound to UDP port 67. */
  readonly dhcpListeners: readonly DhcpListener[];
  readonly plugins: readonly PluginFacts[];
  readonly networks: readonly NetworkFile[];
  readonly runtimes: readonly string[];
  readonly state: { readonly writable: boolean; readonly freeBytes: number };
  readonly brokerState: "running" | "not-serving" | "stale" | "absent";
  /** Why a broker that runs is not ready. */
  readonly notReady?: string | undefined;
  /** Other DHCP servers that the broker heard; undefined where it could not be asked. */
  readonly rogueServers: StatusAnswer["rogueServers"];
  /** What of the node's set-up the broker could not put right; undefined where it could not be asked. */
  readonly failedSetup: readonly NodeItem[] | undefined;
  readonly brokerProcess: number | undefined;
  /** What the running broker warns of. */
  readonly brokerProblems: readonly Problem[];
  /** The node's pool as the broker has it; undefined where it could not be asked. */
  readonly served: { readonly subnet: string; readonly gateway: string | undefined } | undefined;
  /** The node's part in its cluster, where the broker has one. */
  readonly cluster?: StatusAnswer["cluster"];
  readonly uplinks: UplinkFacts;
  readonly now: number;
  readonly pool: PoolFile | undefined;
  readonly poolFault?: string;
  readonly addresses: readonly { readonly nic: string; readonly ip: string }[];
}

/** The settings that the checks look at beside the facts. */
export type DoctorConfig = Pick<
  Config,
  "stateDir" | "socket" | "bridge" | "cniConfDir" | "poolFile" | "guestMacCheck" | "store"
> &
  Partial<Pick<Config, "vmsOnly">>;

const runtimeSockets: readonly (readonly [name: string, path: string])[] = [
  ["containerd", "/run/containerd/containerd.sock"],
  ["containerd of k3s or RKE2", "/run/k3s/containerd/containerd.sock"],
  ["CRI-O", "/run/crio/crio.sock"],
];

export async function gatherFacts(
  config: Config,
  client: ApiClient,
  now: number,
): Promise<MachineFacts> {
  // On a slow machine, the other probes could keep the broker from answering its health check in time.
  const [readiness, brokerFacts] = await Promise.all([
    readinessOf(client, config.socket),
    factsOfBroker(client),
  ]);
  const [plugins, networks, state, pool, listeners] = await Promise.all([
    probeAll(config.cniBinDir),
    containerConfFolder(config).then(listNetworks),
    stateFolderOf(config.stateDir),
    poolOf(config.poolFile),
    dhcpListeners(),
  ]);
  const addresses = readHostAddresses();
  const uplinks = await gatherUplinks(pool.pool);
  const exists = linkNames(read("/proc/net/dev") ?? "").includes(config.bridge);
  return {
    capabilities: capabilitiesIn(read("/proc/self/status") ?? ""),
    bridgeSupport: existsSync("/sys/module/bridge"),
    ipForward: read("/proc/sys/net/ipv4/ip_forward")?.trim(),
    iptables: isInstalled("iptables-restore"),
    nft: isInstalled("nft"),
    firewallDrops: await firewallDrops(
      config.bridge,
      // Without a broker the rules of ours that let guests through may not stand yet.
      readiness.brokerState === "running" ? forwardingNode(pool.pool, uplinks) : undefined,
      // With BGP, routers send to the node of the moved address.
      readiness.brokerState === "running" && pool.pool && !config.bgp
        ? pathsToMoved(config.bridge, pool.pool)
        : [],
    ),
    goLeftovers: await leftoversOf(config.bridge, pool.pool),
    bridgeAddresses: exists
      ? addresses.filter(({ nic }) => nic === config.bridge).map(({ cidr }) => cidr)
      : undefined,
    // Not a bridge, or none at all: no ports.
    bridgePorts: orUndefined(() => readdirSync(`/sys/class/net/${config.bridge}/brif`)) ?? [],
    frontBridges: await gatherFrontBridges(config.bridge),
    dhcpListeners: listeners,
    plugins,
    networks,
    runtimes: runtimeSockets.filter(([, path]) => existsSync(path)).map(([name]) => name),
    state,
    ...readiness,
    ...brokerFacts,
    uplinks,
    now,
    ...pool,
    addresses,
  };
}

/** Where rules cannot be read, another finding says so. */
const leftoversOf = async (bridge: string, pool: PoolFile | undefined) =>
  pool === undefined ? [] : goLeftovers(bridge, pool).catch(() => []);

function forwardingNode(pool: PoolFile | undefined, { secondary }: UplinkFacts) {
  if (pool === undefined) return undefined;
  return {
    guests: sampleGuests(pool),
    primaryNic: pool.primaryNIC,
    secondaryNics: secondary.map(({ nic }) => nic),
  };
}

/** The mask in the line CapEff of /proc/self/status. */
export function capabilitiesIn(status: string): bigint {
  const mask = /^CapEff:\s*([0-9a-f]+)$/m.exec(status)?.[1];
  return mask === undefined ? 0n : BigInt(`0x${mask}`);
}

async function probeAll(folder: string | undefined): Promise<readonly PluginFacts[]> {
  const probed = await Promise.all(containerChain.map((plugin) => probe(plugin, folder)));
  // The probes report an unreadable configuration.
  const missing = await missingForCocoon(folder).catch(() => []);
  return [...probed, ...missing.map(({ plugin, fault }) => ({ plugin, versions: [], fault }))];
}

async function probe(plugin: string, folder: string | undefined): Promise<PluginFacts> {
  try {
    const path = await findPlugin(plugin, await pluginFolders(folder));
    return { plugin, versions: await probePlugin(path) };
  } catch (thrown) {
    return { plugin, versions: [], fault: toBrokerError(thrown) };
  }
}

async function poolOf(path: string): Promise<{ pool: PoolFile | undefined; poolFault?: string }> {
  try {
    return { pool: await readPoolFile(path) };
  } catch (thrown) {
    return { pool: undefined, poolFault: toBrokerError(thrown).message };
  }
}

/** Where the folder does not exist yet, the nearest folder above it is looked at. */
async function stateFolderOf(folder: string): Promise<MachineFacts["state"]> {
  let nearest = folder;
  while (!existsSync(nearest) && nearest !== dirname(nearest)) nearest = dirname(nearest);
  const writable = await access(nearest, constants.W_OK).then(
    () => true,
    () => false,
  );
  const { bavail, bsize } = await statfs(nearest);
  return { writable, freeBytes: bavail * bsize };
}

const isInstalled = (program: string): boolean =>
  [...searchPath(), "/usr/sbin", "/sbin"].some((folder) => existsSync(join(folder, program)));

async function factsOfBroker(
  client: ApiClient,
): Promise<
  Pick<
    MachineFacts,
    "rogueServers" | "failedSetup" | "brokerProcess" | "brokerProblems" | "served" | "cluster"
  >
> {
  try {
    const { rogueServers, setup, processId, pool, cluster, ...status } = await client.status();
    return {
      cluster,
      rogueServers,
      failedSetup: setup.filter(({ state }) => state === "failed"),
      brokerProcess: processId,
      brokerProblems: problemsOf(status),
      served: { subnet: pool.subnet, gateway: pool.gateway },
    };
  } catch {
    // Another finding says that the broker does not answer, and why.
    return {
      rogueServers: undefined,
      failedSetup: undefined,
      brokerProcess: undefined,
      brokerProblems: [],
      served: undefined,
    };
  }
}

async function readinessOf(
  client: ApiClient,
  socket: string,
): Promise<Pick<MachineFacts, "brokerState" | "notReady">> {
  try {
    const { ok, reason } = await client.ready();
    return { brokerState: ok ? "running" : "not-serving", notReady: reason };
  } catch (thrown) {
    const error = toBrokerError(thrown);
    if (error.code !== "not-ready") throw error;
    return { brokerState: existsSync(socket) ? "stale" : "absent" };
  }
}

/** What cannot be read is a fact as well; its check says so. */
const read = (path: string): string | undefined => orUndefined(() => readFileSync(path, "utf8"));
