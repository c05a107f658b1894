// What the guards of bridge ports need from the kernel. The calls are synchronous: the kernel answers inside the system call.

import type { Ip, Mac } from "#core/address/address.ts";

export interface PortLink {
  readonly index: number;
  readonly name: string;
  readonly kind: string;
  readonly mac: Mac | undefined;
  /** Index of the bridge that has this link as a port. */
  readonly bridge: number | undefined;
  readonly carrier: boolean;
  /** How often the carrier has risen. */
  readonly epoch: number;
  readonly isolated: boolean;
  readonly learning: boolean;
  /** Our conflist for containers sets it, and the one for VMs does not. */
  readonly hairpin?: boolean;
  /** A veth's other end: its index, and its namespace unless that is ours. */
  readonly peerIndex: number | undefined;
  readonly peerNamespace: number | undefined;
}

export interface PortFlags {
  readonly isolated: boolean;
  readonly hairpin: boolean;
}

export interface PortLinks {
  all(): readonly PortLink[];
  /** Undefined if the link does not exist. */
  read(index: number, namespace?: number): PortLink | undefined;
  /** Indexes of the links that changed since the last call, or `lost` if notifications were lost. `deleted` gets those that left the host. */
  changes(deleted: (index: number) => void): ReadonlySet<number> | "lost";
  setFlags(index: number, flags: PortFlags): void;
  /** Changes a static entry of the forwarding database. */
  forward(op: "add" | "delete", index: number, mac: Mac): void;
}

/** The IPv4 addresses in the namespaces behind veths. */
export interface PeerAddresses {
  /** False if the kernel reports no changes in other namespaces. */
  readonly isNotified: boolean;
  /** Empty if the namespace is gone. */
  of(namespace: number): ReadonlySet<Ip>;
  /** The changes in any namespace since the last call, or `lost` if notifications were lost. */
  changes(): { readonly added: readonly Ip[]; readonly removed: readonly Ip[] } | "lost";
  /** Calls back once when an address may have changed. Read the changes after this call. */
  onceInput(action: () => void): void;
}

export interface TableName {
  readonly family: "bridge" | "inet";
  readonly table: string;
}
export interface SetName extends TableName {
  readonly set: string;
  readonly type: readonly (
    | "ifname"
    | "iface_index"
    | "mark"
    | "ether_addr"
    | "ipv4_addr"
    | "ipv6_addr"
  )[];
}
/** Keys are in nft's notation without quotes, for example `tap0 . 02:00:00:00:00:01`. */
export interface ElementChange {
  readonly op: "add" | "delete";
  readonly set: SetName;
  readonly keys: readonly string[];
  /** Where the keys that are added to a verdict map lead, by `goto`. */
  readonly chain?: string | undefined;
}

export interface NftSets {
  /** Throws if the kernel refuses a change. */
  change(changes: readonly ElementChange[]): void;
  /** Undefined if the set does not exist. Keys of another type are left out. */
  keys(set: SetName): readonly string[] | undefined;
  /** How many other processes changed one of the tables since the last call, or `lost` if notifications were lost. */
  writers(tables: readonly TableName[]): number | "lost";
}

/** A frame that a rule has logged. */
export interface LoggedFrame {
  readonly prefix: string;
  readonly port: number;
  readonly mac: Mac;
  readonly etherType: number;
  readonly vlan: number | undefined;
  /** Starts at the network header. Valid until the next read. */
  readonly packet: Buffer;
}

export interface FrameLog {
  /** The number for nft's `log group`. */
  readonly group: number;
  /** Undefined if no frame is queued. */
  read(): LoggedFrame | undefined;
}

export interface ArpStation {
  readonly mac: Mac;
  readonly ip: Ip;
}
export interface ArpAnswer extends ArpStation {
  readonly port: number;
}

export interface PortKernel {
  readonly links: PortLinks;
  readonly sets: NftSets;
  /** A number that differs in every boot and every network namespace. */
  readonly boot: number;
  /** Whether br_netfilter passes the bridge's frames to the IPv4 rules. */
  filtersBridge(): boolean;
  /** Undefined if the kernel has no nfnetlink_log. */
  readonly logs: { readonly requests: FrameLog; readonly reports: FrameLog } | undefined;
  /** Calls back once when a link or a table may have changed, or a report may be queued. Read them after this call. */
  onceInput(action: () => void): void;
  /** The port on which the bridge last saw the MAC. */
  learnedPort(mac: Mac): number | undefined;
  sendArpReply(port: number, from: ArpStation, to: ArpStation): void;
  /** Throws if another DHCP server listens on the bridge. */
  checkDhcpPort(): void;
  /** Asks on the bridge for each address, and calls back for every ARP reply on any link. */
  scan(
    bridge: { readonly index: number; readonly mac: Mac },
    questions: readonly { readonly wanted: Ip; readonly sender: Ip }[],
    answered: (answer: ArpAnswer) => void,
    signal: AbortSignal,
  ): Promise<void>;
}

export interface PluggableLink extends PortLink {
  readonly up: boolean;
  readonly mtu: number;
  /** Index of the bridge, bond or other device that has this link as a port. */
  readonly master?: number | undefined;
}

type Named = Pick<PortLink, "name" | "index">;

/** What `vm attach` needs. Each call throws if the kernel refuses. */
export interface PortPlugs {
  find(name: string): PluggableLink | undefined;
  /** Whether the host has an IPv4 address on the link. */
  hasAddress(index: number): boolean;
  /** Without `master`, the link leaves its bridge, if it still exists. */
  setMaster(link: Named, master: number | undefined): void;
  setUp(link: Named): void;
}
