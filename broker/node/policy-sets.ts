// The nftables tables and sets that enforce the VMs' policies.

import type { NftSets, SetName, TableName } from "./port-kernel.ts";

/** Judges every packet that the node routes or receives. */
export const POLICY_TABLE: TableName = { family: "inet", table: "cocoon-net-policy" };
/** Makes the node route the frames of restricted VMs that the bridge would deliver directly. */
export const DIVERT_TABLE: TableName = { family: "bridge", table: "cocoon-net-policy" };
export const POLICY_TABLES: readonly TableName[] = [POLICY_TABLE, DIVERT_TABLE];

/** A verdict map leads from each key to the chain `<leadsTo>_<policy>`. */
export interface PolicySet extends SetName {
  readonly leadsTo?: "from" | "to" | "resolve";
  /** The kernel refuses more elements. */
  readonly size?: number;
}

const addressSets = (family: 4 | 6) => {
  const common = { ...POLICY_TABLE, type: [`ipv${family}_addr`] } as const;
  return {
    /** The addresses of VMs with a restricting policy of their own. */
    senders: { ...common, set: `senders${family}`, leadsTo: "from" },
    receivers: { ...common, set: `receivers${family}`, leadsTo: "to" },
    askers: { ...common, set: `askers${family}`, leadsTo: "resolve" },
    /** All other leased addresses. They have the node's default unless they are in `free`. */
    usual: { ...common, set: `usual${family}` },
    /** The addresses of pods, and of VMs whose own policy is `open`. */
    free: { ...common, set: `free${family}` },
    /** The own addresses of VMs that share a floating address. */
    partners: { ...common, set: `partners${family}` },
    /** The addresses of all restricted VMs. A VM with an address from CNI may use any MAC. */
    diverted: { ...common, ...DIVERT_TABLE, set: `diverted${family}` },
  } as const satisfies Record<string, PolicySet>;
};
export const ADDRESS_SETS = { 4: addressSets(4), 6: addressSets(6) } as const;

export const policySets = {
  /** The MACs of VMs with a restricting policy of their own. They may send only from addresses in the maps. */
  confined: { ...POLICY_TABLE, set: "confined", type: ["ether_addr"] },
  /** The MACs and ports of all restricted VMs. */
  macs: { ...DIVERT_TABLE, set: "macs", type: ["ether_addr"] },
  ports: { ...DIVERT_TABLE, set: "ports", type: ["ifname"] },
  /** The ports of VMs that share a floating address. */
  partners: { ...DIVERT_TABLE, set: "partners", type: ["ifname"] },
  /** Ports of other bridges. A VM's frames may cross one, as behind Proxmox's firewall. */
  elsewhere: { ...DIVERT_TABLE, set: "elsewhere", type: ["ifname"] },
} as const satisfies Record<string, PolicySet>;

export const ALL_SETS: readonly PolicySet[] = [
  ...Object.values(ADDRESS_SETS).flatMap((sets) => Object.values(sets)),
  ...Object.values(policySets),
];

export interface PolicyElement {
  readonly set: PolicySet;
  readonly key: string;
  /** For a verdict map. */
  readonly policy?: string;
}

export const hasPolicyTable = (sets: Pick<NftSets, "keys">): boolean =>
  sets.keys(policySets.confined) !== undefined;

export const counterOf = (policy: string): string => `refused_${policy}`;
