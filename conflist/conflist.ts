// The two CNI configurations as text: one for containers, one for guests.

import { BrokerError } from "#core/errors.ts";

/** A conflist as it should stand in the configuration folder. */
export interface Conflist {
  readonly fileName: string;
  /** The CNI network's name. */
  readonly network: string;
  readonly text: string;
}

/** What a plugin's binary answered to VERSION. */
export interface PluginVersions {
  readonly plugin: string;
  readonly versions: readonly string[];
}

export interface ContainerConflistOptions {
  readonly bridge: string;
  /** Bytes; the smallest of the primary and secondary NICs. */
  readonly mtu: number;
  /** One for each plugin of {@link containerChain} and each further one; {@link OPTIONAL_PLUGINS} are chained if they are listed. */
  readonly plugins: readonly PluginVersions[];
  /** The broker's socket, named in the conf only when it is not the default. */
  readonly socket: string;
  /** The folder for releases that find no broker, named only when it is not the default. */
  readonly spool: string;
  /** The broker runs as a pod. */
  readonly daemonSet?: boolean;
}

/** What is promised of guests' ports. */
export interface GuestChecks {
  /** Guests reach each other through the node alone: `portIsolation` in the conflist. */
  readonly guestIsolation: boolean | "strict";
  /** A guest sends with its own MAC and addresses. */
  readonly guestMacCheck: boolean;
}

/** Plugin binaries that the containers' network runs, IPAM included. */
export const containerChain: readonly string[] = ["bridge", "cocoon-ipam"];
/** Implements `hostPort` and `-p`. */
export const PORTMAP = "portmap";
/** Chained where they are installed. bandwidth implements a pod's bandwidth annotations. */
export const OPTIONAL_PLUGINS = [
  { type: PORTMAP, capabilities: { portMappings: true }, needsKubernetes: false },
  { type: "bandwidth", capabilities: { bandwidth: true }, needsKubernetes: true },
] as const;
/** Our networks and their files, in the order in which a runtime takes them. */
export const containerNetwork = { fileName: "29-cocoon-net.conflist", network: "cocoon-net" };
export const guestNetwork = { fileName: "30-cocoon-dhcp.conflist", network: "cocoon-dhcp" };
export const defaultSocket = "/run/cocoon-net/broker.sock";
export const defaultSpool = "/var/lib/cocoon/net/spool";

/** Versions that have conflists and IPAM results as we give them, oldest first. */
const knownVersions: readonly string[] = ["0.3.1", "0.4.0", "1.0.0", "1.1.0"];
/** Runtimes that do not know `cniVersions` may refuse a `cniVersion` above this. */
const newestPlain = "1.0.0";

/**
 * The containers' network. It offers the versions that every plugin of its chain answers to VERSION; throws a BrokerError
 * (`unsupported-version`) when there is none.
 */
export function containerConflist(options: ContainerConflistOptions): Conflist {
  const versions = commonVersions(options.plugins);
  const cniVersion = versions.findLast(
    (version) => knownVersions.indexOf(version) <= knownVersions.indexOf(newestPlain),
  );
  if (cniVersion === undefined) throw noCommonVersion(options.plugins);
  const ipam = {
    type: "cocoon-ipam",
    routes: [{ dst: "0.0.0.0/0" }],
    stayReady: true,
    ...(options.daemonSet === true ? { daemonSet: true } : {}),
    ...(options.socket === defaultSocket ? {} : { socket: options.socket }),
    ...(options.spool === defaultSpool ? {} : { spool: options.spool }),
  };
  const bridge = {
    type: "bridge",
    bridge: options.bridge,
    isGateway: false,
    ipMasq: false,
    hairpinMode: true,
    mtu: options.mtu,
    ipam,
    // No ipRanges: cri-dockerd would pass the node's podCIDR, which would replace the node's pool.
    capabilities: {
      ips: true,
      mac: true,
      dns: true,
      "io.kubernetes.cri.pod-annotations": true,
    },
  };
  const chained = OPTIONAL_PLUGINS.filter(({ type }) =>
    options.plugins.some(({ plugin }) => plugin === type),
  ).map(({ type, capabilities }) => ({ type, capabilities }));
  return conflist(containerNetwork.fileName, {
    cniVersion,
    cniVersions: versions,
    name: containerNetwork.network,
    plugins: [bridge, ...chained],
  });
}

/** The guests' network: a port on the bridge, the address comes by DHCP. */
export function guestConflist(bridge: string, { guestIsolation }: GuestChecks): Conflist {
  const plugin = {
    bridge,
    ipMasq: false,
    ipam: {},
    isGateway: false,
    // The broker checks MACs. The plugin would pin the veth's first MAC, which Cocoon replaces after a reboot.
    macspoofchk: false,
    ...(guestIsolation ? { portIsolation: true } : {}),
    type: "bridge",
  };
  return conflist(guestNetwork.fileName, {
    cniVersion: "1.0.0",
    name: guestNetwork.network,
    plugins: [plugin],
  });
}

/** Known versions that each plugin supports, oldest first. */
export function commonVersions(plugins: readonly PluginVersions[]): readonly string[] {
  if (plugins.length === 0) return [];
  return knownVersions.filter((version) =>
    plugins.every(({ versions }) => versions.includes(version)),
  );
}

function conflist(
  fileName: string,
  content: { readonly name: string } & Readonly<Record<string, unknown>>,
): Conflist {
  return { fileName, network: content.name, text: `${JSON.stringify(content, undefined, 2)}\n` };
}

function noCommonVersion(plugins: readonly PluginVersions[]): BrokerError {
  const details = plugins
    .map(({ plugin, versions }) => `${plugin}: ${versions.join(" ")}`)
    .join("; ");
  const hint = `install plugins that support CNI ${newestPlain}, or name their folder with --cni-bin-dir`;
  return new BrokerError(
    "unsupported-version",
    `no CNI version is supported by every plugin of the network ${containerNetwork.network}`,
    { details, hint },
  );
}
