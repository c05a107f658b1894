// What node set-up needs of the machine: narrow ports, so that deciding and doing stay apart.

import type { Family, Ip, Mac } from "#core/address/address.ts";
import type { DeleteFlows } from "#core/flow.ts";
import type { UsedPrefix } from "./old-prefixes.ts";
import type { ObservedRule, PolicyRule } from "./policy-rules.ts";
import type { PortFlags, TableName } from "./port-kernel.ts";

export interface NodeAddress {
  readonly ip: Ip;
  readonly length: number;
  /** Link-local and host scopes are not `global`. */
  readonly global: boolean;
  /** Carries our mark: we added it. */
  readonly ours: boolean;
  /** From a router's advertisement: it ends unless it is renewed. */
  readonly learned?: boolean;
}
export interface NodeLink {
  readonly index: number;
  readonly name: string;
  /** For example `bridge`, `veth`, `tun`; empty for hardware. */
  readonly kind: string;
  readonly up: boolean;
  readonly mtu: number;
  readonly mac?: Mac | undefined;
  readonly master?: number | undefined;
  readonly alias: string;
  /** The index of a veth's other end, in its namespace. */
  readonly peerIndex?: number | undefined;
  /** Number of the namespace that a veth's other end is in; absent where that is ours. */
  readonly peerNamespace?: number | undefined;
  readonly addresses: readonly NodeAddress[];
}

export interface LinkSetting {
  readonly up?: boolean;
  readonly mtu?: number;
  /** A bridge whose MAC was set keeps it, whatever ports join. */
  readonly mac?: Mac;
}

export interface NodeLinks {
  observe(): Promise<readonly NodeLink[]>;
  createBridge(
    name: string,
    setting: { readonly mac: Mac; readonly mtu: number; readonly alias: string },
  ): Promise<void>;
  deleteLink(name: string): Promise<void>;
  setLink(name: string, setting: LinkSetting): Promise<void>;
  setPortFlags(index: number, flags: PortFlags): Promise<void>;
  changeAddress(op: "add" | "delete", name: string, ip: Ip, length: number): Promise<void>;
}

/** Keys are paths below /proc/sys; `undefined`: there is no such setting here. */
export interface NodeSysctls {
  read(key: string): string | undefined;
  write(key: string, value: string): void;
}

export interface DesiredSysctl {
  readonly key: string;
  readonly value: number;
  /** `at-least`: raised, never lowered. `if-strict`: set only where the reverse path filter is strict. `if-on`: only where it is 1. */
  readonly rule: "exactly" | "at-least" | "if-strict" | "if-on";
}

export const NODE_TABLES = ["mangle", "filter", "nat"] as const;
export type NodeTable = (typeof NODE_TABLES)[number];
export interface NodeRules {
  readonly backend: string;
  /** Lines of iptables-save by table; empty where the table has never been used. */
  readonly tables: Readonly<Record<NodeTable, readonly string[]>>;
  /** The same for ip6tables, where it was read. */
  readonly ipv6?: NodeRules | undefined;
}
export const iptablesOf = (family: Family): string => (family === 6 ? "ip6tables" : "iptables");
export interface ChainName {
  readonly table: NodeTable;
  readonly chain: string;
}
export interface NodeFirewall {
  observe(): Promise<NodeRules>;
  /** Text for iptables-restore --noflush: each table is changed at once or not at all. */
  restore(text: string): Promise<void>;
  /** Takes an empty table away where the backend can; one that holds anything stays. */
  dropEmpty(table: NodeTable): Promise<void>;
  /** Calls `changed` after a series of changes to nftables has ended. Legacy iptables reports no changes. */
  watch?(changed: () => void): Disposable;
  /** A text that changes when these chains are flushed. It is cheap enough to ask for every second. */
  sizes?(backend: string, chains: readonly ChainName[]): string;
}

/** A guest's address, and the index of the bridge. */
export interface Sender {
  readonly ip: Ip;
  readonly link: number;
}
export interface NodeRouting {
  /** All rules of the family, by priority. */
  rules(): Promise<readonly ObservedRule[]>;
  changeRule(op: "add" | "delete", rule: PolicyRule): Promise<void>;
  /** Indexes of the interfaces by which the sender's packets leave for the internet. The default sender is the node. */
  exits(sender?: Sender): Promise<readonly number[]>;
}

/** Tables of nftables. */
export interface NodeTables {
  /** What `nft -j` lists of the table; undefined where there is none, or no nft. */
  list(table: TableName): Promise<string | undefined>;
  /** Text for `nft -f -`: made as one transaction. */
  write(text: string): Promise<void>;
  remove(table: TableName): Promise<void>;
}

/** An existing bridge that became ours, as it was. */
export type TakenOver = Pick<NodeLink, "index" | "mtu" | "mac">;

/** What must outlive the broker so that teardown is exact. */
export interface NodeMemory {
  /** The boot that the values belong to: another boot begins with its own. */
  readonly bootId: string;
  /** Values of sysctls before our first write. */
  readonly sysctls: Readonly<Record<string, string>>;
  readonly takenOver?: TakenOver;
  /** Tables of iptables that nobody had used before us. */
  readonly newTables?: readonly NodeTable[];
  /** The same for ip6tables. It is present, if only empty, once IPv6 was set up. */
  readonly ipv6Tables?: readonly NodeTable[];
  /** The IPv6 prefix in force, and earlier ones that guests may still use. */
  readonly ipv6Prefixes?: readonly UsedPrefix[];
}
export interface NodeMemoryFile {
  /** Empty values when nothing is remembered. */
  load(): NodeMemory;
  save(memory: NodeMemory): void;
}

export const portsOf = (
  ports: Pick<NodePorts, "firewall" | "routing" | "ipv6">,
  family: Family = 4,
): NodePorts["ipv6"] => (family === 6 ? ports.ipv6 : ports);

export interface NodePorts {
  readonly links: NodeLinks;
  readonly sysctls: NodeSysctls;
  readonly firewall: NodeFirewall;
  readonly routing: NodeRouting;
  /** Only a node with an IPv6 prefix uses these. */
  readonly ipv6: { readonly firewall: NodeFirewall; readonly routing: NodeRouting };
  readonly deleteFlows: DeleteFlows;
  readonly tables: NodeTables;
  readonly memory: NodeMemoryFile;
}
