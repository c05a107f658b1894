// Who holds an address and since when: the record that the ledger keeps for every address that is not free.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Millis, Stamp } from "#core/time.ts";
import type { Absence } from "./absence.ts";

/** A container's interface (CNI spec 1.1.0: name, CNI_CONTAINERID, CNI_IFNAME). */
export interface ContainerOwner {
  readonly kind: "container";
  readonly network: string;
  readonly containerId: string;
  readonly ifname: string;
}
/** A virtual machine or any other DHCP client, known by its MAC alone (cloned images share client identifiers). */
export interface GuestOwner {
  readonly kind: "guest";
  readonly mac: Mac;
}
/** In use on the node without a record: what an evidence scan or an import found. */
export interface FoundOwner {
  readonly kind: "found";
  /** What shows the use, for example `route`, `neighbour` or `namespace`. */
  readonly evidence: string;
}
export type Owner = ContainerOwner | GuestOwner | FoundOwner;

/** Identity of a network namespace: device and inode of its nsfs file. Inodes are reused after the last user is gone. */
export interface NamespaceIdentity {
  readonly dev: string;
  readonly ino: string;
}

/** What a container's ADD told of itself: the evidence by which its life is judged later. */
export interface Attachment {
  readonly netns: string;
  readonly identity?: NamespaceIdentity;
  readonly stamp: Stamp;
  readonly podNamespace?: string;
  readonly podName?: string;
  readonly podUid?: string;
}

/** What a guest told of itself, and others of it; for people only, never a key. */
export interface GuestDetails {
  readonly hostname?: string;
  /** Hexadecimal, at most 64 bytes. */
  readonly clientId?: string;
  /** The virtual machine that it is, as whoever runs it said. */
  readonly vmID?: string;
}

/** An interface of a VM that Cocoon's daemon has listed. */
export interface CocoonVm {
  readonly id: string;
  readonly name: string;
  /** 0 for the VM's first interface. */
  readonly nic: number;
}

/** What DHCPv6 has granted of a guest's lease. The lease lasts until the later of the two families' ends. */
export interface Dhcp6Grant {
  /** Counted from the lease's `since`, so that a step of the clock shifts both. */
  readonly duration: Millis;
  /** The guest has not bound the IPv4 address, or has released it. */
  readonly isAlone: boolean;
}

/** What every record of an address says. */
interface Allocation {
  readonly ip: Ip;
  readonly pool: string;
  /** Grows with every allocation on the node; a release names it, so that a late one cannot free a re-used address. */
  readonly sequence: number;
  readonly since: Millis;
  readonly mac?: Mac;
  /** The name under which a pod or guest asked to keep its address. */
  readonly sticky?: string;
  /** Set while the address is leased to a VM that Cocoon knows. */
  readonly cocoon?: CocoonVm;
  /** Set while a guest that was found by ARP has not asked by DHCP. Its address may be static, or leased for any time. */
  readonly adopted?: true;
  readonly dhcp6?: Dhcp6Grant;
  /** The VM's own network policy. It applies where no record names one. */
  readonly policy?: string;
  /** Set while a guest has no port. */
  readonly absence?: Absence;
  /** Set on the static lease of a VM that was released or removed while it still had a port. */
  readonly endsWithPort?: true;
}
/** Parts that only some leases have. The others have none of them, so that any lease can be asked for them. */
interface Without {
  readonly until?: never;
  readonly provisional?: never;
  readonly set?: never;
  readonly attachment?: never;
  readonly guest?: never;
}

interface Held extends Allocation {
  readonly state: "leased";
  /** Whether a host route to our bridge belongs to the lease. */
  readonly routed: boolean;
}
/** Ends with its container, never by time. */
export interface ContainerLease extends Held, Omit<Without, "provisional" | "set" | "attachment"> {
  readonly owner: ContainerOwner;
  readonly attachment: Attachment;
  /** Position of the range set that the address is of: results keep that order. */
  readonly set: number;
  /** The result was not confirmed as delivered. */
  readonly provisional?: true;
}
/** Ends at `until` unless the guest renews it. */
export interface GuestLease extends Held, Omit<Without, "until" | "guest"> {
  readonly owner: GuestOwner;
  readonly mac: Mac;
  readonly until: Millis;
  readonly guest?: GuestDetails;
}
/** Ends when nothing shows any more that the address is in use. */
export interface FoundLease extends Held, Without {
  readonly owner: FoundOwner;
}
/** Nobody's any more, and not given away before `until`. */
export interface RestingLease extends Allocation, Omit<Without, "until"> {
  readonly state: "cooling" | "quarantined";
  /** Who held it last, if anybody did. */
  readonly owner?: Owner;
  readonly until: Millis;
  readonly routed: false;
}

/** The record of an address that is not free; only what belongs together can be written. */
export type Lease = ContainerLease | GuestLease | FoundLease | RestingLease;
export const isOfContainer = (lease: Lease): lease is ContainerLease =>
  lease.state === "leased" && lease.owner.kind === "container";
export const isOfGuest = (lease: Lease): lease is GuestLease =>
  lease.state === "leased" && lease.owner.kind === "guest";

/** When the lifetime that DHCPv6 gave to the address's twin ends; 0 if it gave none. */
export const dhcp6End = (lease: Lease | undefined): Millis =>
  lease?.dhcp6 === undefined ? 0 : lease.since + lease.dhcp6.duration;

/** Offers live in memory only and have no record. */
export type LeaseState = Lease["state"] | "offered";

/** The release of a container's key: an ADD that began before it is refused. */
export interface Tombstone {
  readonly key: OwnerKey;
  readonly stamp: Stamp;
  readonly until: Millis;
}

declare const brand: unique symbol;
/** One owner as an index key. */
export type OwnerKey = string & { readonly [brand]: "OwnerKey" };

export function ownerKey(owner: Owner): OwnerKey {
  switch (owner.kind) {
    case "container":
      return `container ${owner.network} ${owner.containerId} ${owner.ifname}` as OwnerKey;
    case "guest":
      return `guest ${owner.mac}` as OwnerKey;
    case "found":
      return `found ${owner.evidence}` as OwnerKey;
    default:
      return owner satisfies never;
  }
}

/**
 * Whether a namespace that has the address shows that it is in use. Anybody may give himself any address in a namespace of his
 * own: one into which our bridge does not lead is evidence for its recorded holder alone.
 */
export const showsUse = (
  { offBridge }: { readonly offBridge?: string },
  lease: Lease | undefined,
): boolean => offBridge === undefined || lease?.attachment?.identity?.ino === offBridge;

/** The owner in a sentence. */
export const ownerInWords = (owner: Owner | undefined): string =>
  owner?.kind === "guest" ? `VM ${owner.mac}` : describeOwner(owner);

/** The `owner` field of answers and tables. Programs read it. */
export function describeOwner(owner: Owner | undefined): string {
  if (owner === undefined) return "nobody";
  switch (owner.kind) {
    case "container":
      return `container ${owner.containerId} ${owner.ifname} (${owner.network})`;
    case "guest":
      return `guest ${owner.mac}`;
    case "found":
      return `unknown owner (seen by ${owner.evidence})`;
    default:
      return owner satisfies never;
  }
}
