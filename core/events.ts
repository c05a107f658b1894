// Business events: the one list of things that happen to addresses. telemetry.ts turns each into a log line and a metric.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Owner } from "#core/ledger/lease.ts";

/** What happens to nodes that nobody hears of, as the reclaimer tells it. */
export type ReclaimEvent =
  /** Nobody has heard of it for a while. */
  | { readonly event: "node.missing"; readonly node: string }
  /** Nobody hears of it, and its cloud says that the machine runs: only a person can tell what is wrong. */
  | { readonly event: "node.running"; readonly node: string }
  | { readonly event: "reclaim.step"; readonly node: string; readonly step: string }
  /** The cloud refused a step, or did not answer; it is tried again. */
  | { readonly event: "reclaim.failed"; readonly node: string; readonly reason: string }
  /** Too many fell silent together: nothing is taken from anybody. */
  | { readonly event: "reclaim.suspended"; readonly reason: string }
  | { readonly event: "reclaim.resumed" };

/** A node's pool has more or less: blocks in CIDR notation, or interfaces' addresses, by the interfaces' IDs. */
export interface GrowthEvent {
  readonly event: "pool.grown" | "pool.shrunk";
  readonly blocks: readonly string[];
}

export type PortDropReason =
  | "mac-in-use"
  | "mac-known"
  | "mac-foreign"
  | "pool-reserve"
  | "address"
  | "vlan"
  | "protocol";

export type BusinessEvent =
  | ReclaimEvent
  | GrowthEvent
  /** This node's epoch has ended: nothing of its subnet is its own any more. */
  | { readonly event: "node.over"; readonly node: string; readonly reason: string }
  | {
      readonly event: "lease.bound";
      readonly ip: Ip;
      readonly owner: Owner;
      readonly pool: string;
      readonly renewed: boolean;
    }
  | {
      readonly event: "lease.released";
      readonly ip: Ip;
      readonly owner?: Owner;
      readonly reason: ReleaseReason;
    }
  | { readonly event: "lease.freed"; readonly ip: Ip }
  | {
      readonly event: "lease.quarantined";
      readonly ip: Ip;
      readonly reason: "decline" | "conflict" | "import" | "forgotten" | "foreign";
    }
  | { readonly event: "lease.found"; readonly ip: Ip; readonly evidence: string }
  | {
      readonly event: "lease.orphaned";
      readonly ip: Ip;
      readonly owner?: Owner;
      readonly sequence: number;
      readonly finding: Finding;
    }
  /**
   * When all was compared, the central store had something else of an address than the ledger. The ledger's word is written over it.
   * Both are in words.
   */
  | {
      readonly event: "store.differed";
      readonly ip: Ip;
      readonly stored: string;
      readonly ledger: string;
    }
  /** It went to that node, with whoever has it. */
  | { readonly event: "address.left"; readonly ip: Ip; readonly to: string }
  | { readonly event: "address.arrived"; readonly ip: Ip; readonly from: string }
  /** Nothing else was free. */
  | { readonly event: "cooling.shortened"; readonly ip: Ip; readonly pool: string }
  /** A container asked for this very address, which cooled after its last owner. */
  | {
      readonly event: "cooling.requested";
      readonly ip: Ip;
      readonly pool: string;
      readonly owner: Owner;
      /** That owner in words. */
      readonly last: string;
    }
  | {
      readonly event: "pool.exhausted";
      readonly pool: string;
      readonly mac?: Mac;
      readonly name?: string;
      /** Of `vm attach`, whose VM may have no MAC yet. */
      readonly port?: string;
    }
  | {
      readonly event: "reservation.added" | "reservation.removed";
      readonly ip: Ip;
      readonly holder: string;
    }
  | {
      readonly event: "attachment.refused";
      readonly reason: "stale-call";
      readonly containerId: string;
    }
  | {
      readonly event: "dhcp.refused";
      readonly mac: Mac;
      readonly reason: string;
      readonly name?: string;
    }
  /** A DHCP message got no answer. `suppressed` counts the drops that were not reported since the last event. */
  | {
      readonly event: "dhcp.dropped";
      readonly reason: string;
      readonly mac?: Mac;
      readonly detail?: string;
      readonly suppressed: number;
    }
  /** A bridge port asked for more addresses than one port may hold. */
  | {
      readonly event: "dhcp.limited";
      readonly name?: string;
      readonly mac: Mac;
      readonly port: string;
      readonly limit: number;
    }
  /** A bridge port sent more DHCP requests than one port may; `dropped` since it was last told of. */
  | { readonly event: "dhcp.flooded"; readonly port: string; readonly dropped: number }
  /** A RELEASE or DECLINE came through another port than the guest's. */
  | {
      readonly event: "dhcp.spoofed";
      readonly mac: Mac;
      readonly port: string;
      readonly message: "release" | "decline";
    }
  /** The guards dropped a VM's frames. `why` and `next` are for people. */
  | {
      readonly event: "port.dropped";
      readonly port: string;
      readonly mac: Mac;
      readonly ip?: Ip;
      readonly reason: PortDropReason;
      readonly why: string;
      readonly next: string;
    }
  /** The port of a running VM left the bridge. */
  | {
      readonly event: "port.detached";
      readonly port: string;
      readonly mac: Mac;
      readonly why: string;
      readonly next: string;
    }
  /** Another DHCP server answers on our bridge. */
  | {
      readonly event: "dhcp.rogue";
      readonly mac: Mac;
      readonly server: Ip;
      readonly port: string;
    };

/**
 * What showed that a lease's holder is gone: its namespace is gone; another one has taken the namespace's path and inode; the
 * machine was started anew; a newer sandbox of the pod is up; or an address without a record has fallen silent.
 */
export const findings = [
  "namespace-gone",
  "namespace-reused",
  "earlier-boot",
  "superseded",
  "silent",
] as const;
export type Finding = (typeof findings)[number];

export type ReleaseReason =
  | "del"
  | "gc"
  | "dhcp-release"
  | "expired"
  | "moved"
  | "decline"
  | "gone"
  | "forgotten"
  | "reused"
  | "vm-deleted"
  | "route-failed"
  | "replaced";
