// The paths that doctor --traffic tests, the packets of each, and which paths the settings block on purpose.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp } from "#core/address/prefix.ts";
import type { Endpoint, Exchange, Outcome, Remote } from "./exchange.ts";
import type { Flow } from "./journey.ts";

export type Probe = "pod" | "vm" | "vm2";
export interface PathName {
  readonly from: Probe | "node";
  readonly to: Probe | "gateway" | "target";
  readonly family?: 6;
}
export interface Path extends PathName {
  readonly source: Endpoint;
  /** The gateway of the source. */
  readonly gateway: Ip;
  readonly destination: Endpoint | Remote;
  /** Set where the destination is another node's gateway. */
  readonly peer?: PeerGateway;
  /** The IPv4 path between the same ends. The settings block both alike. */
  readonly ipv4?: Path;
}

export interface PeerGateway {
  readonly node: string;
  readonly ip: Ip;
  /** The node's own address, and the block of the gateway in CIDR notation. */
  readonly address: string;
  readonly block: string;
}

export const LOCAL_PATHS: readonly PathName[] = [
  { from: "pod", to: "gateway" },
  { from: "vm", to: "gateway" },
  { from: "pod", to: "vm" },
  { from: "vm", to: "pod" },
  { from: "vm", to: "vm2" },
  { from: "node", to: "pod" },
  { from: "node", to: "vm" },
];
export const TARGET_PATHS: readonly PathName[] = [
  { from: "pod", to: "target" },
  { from: "vm", to: "target" },
];

/** The gateway gets only pings, because a node may close all its ports. A target gets no data on its port. */
export function exchangesOf({ to, source, destination }: Path): readonly Exchange[] {
  if ("mtu" in destination) {
    const size = Math.min(source.mtu, destination.mtu);
    return [{ protocol: "tcp" }, { protocol: "udp" }, { protocol: "udp", size }];
  }
  const pings: Exchange[] = [{ protocol: "icmp" }, { protocol: "icmp", size: source.mtu }];
  return to === "gateway" ? pings : [{ protocol: "tcp" }, ...pings];
}

/** Many servers answer no ping. The pings of such a target say nothing about the path. */
export function relevant({ to }: PathName, outcomes: readonly Outcome[]): readonly Outcome[] {
  const ignoresPing = outcomes.some(
    ({ protocol, size, error }) => protocol === "icmp" && size === undefined && error !== undefined,
  );
  return to === "target" && ignoresPing
    ? outcomes.filter(({ protocol }) => protocol === "tcp")
    : outcomes;
}

export interface BlockingSettings {
  readonly strict: boolean;
  /** Each range with the flag that drops it. */
  readonly dropped: readonly { readonly range: Prefix; readonly flag: string }[];
  readonly subnets: readonly Prefix[];
  readonly nodeAddresses: readonly Ip[];
  /** With --drop-node-access, the values of --allow-node-port. */
  readonly nodePorts?: readonly string[] | undefined;
}

export interface Block {
  readonly flag: string;
  /** False where the packets may stay on the bridge, which the setting does not filter. */
  readonly isCertain: boolean;
}

/** The setting that blocks the path, if there is one. */
export function blockOf(path: Path, settings: BlockingSettings): Block | undefined {
  const { from, to, source, destination } = path;
  if (settings.strict && to === "vm2") return { flag: "--guest-isolation=strict", isCertain: true };
  if (from === "node" || to === "gateway" || settings.nodeAddresses.includes(destination.ip))
    return undefined;
  const isOnBridge = settings.subnets.some((subnet) => containsIp(subnet, destination.ip));
  // On the bridge, the reply comes from a guest too.
  const addresses = isOnBridge ? [destination.ip, source.ip] : [destination.ip];
  const drop = settings.dropped.find(({ range }) => addresses.some((ip) => containsIp(range, ip)));
  return drop && { flag: drop.flag, isCertain: !isOnBridge };
}

/** Whether --drop-node-access must stop the path's TCP. It lets pings pass. */
export function isClosedNodePort(
  { from, to, destination }: Path,
  { nodePorts, nodeAddresses }: BlockingSettings,
): boolean {
  if (from !== "vm" || to !== "target" || !nodeAddresses.includes(destination.ip)) return false;
  const port = "port" in destination ? (destination.port ?? 0) : 0;
  const isOpen = (listed: string): boolean => {
    const [, first, last = first] = /^(?:tcp\/)?(\d+)(?:-(\d+))?$/.exec(listed) ?? [];
    return Number(first) <= port && port <= Number(last);
  };
  return nodePorts !== undefined && !nodePorts.some(isOpen);
}

export function describeExchange({ protocol, size }: Pick<Flow, "protocol" | "size">): string {
  const name = protocol === "icmp" ? "ping" : protocol.toUpperCase();
  return size === undefined ? name : `${name} of ${size} bytes`;
}
