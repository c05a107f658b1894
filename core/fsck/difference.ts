// The closed set of differences between what the ledger says and what is there: each with its meaning and what mends it.

import type { Ip } from "#core/address/address.ts";

interface Kind {
  readonly meaning: string;
  /** What `--repair` does; absent where only an operator can tell what is right. */
  readonly mending?: string;
}

export const differenceKinds = {
  "route-missing": {
    meaning: "the holder of the address is cut off: no host route leads to it",
    mending: "the route is added",
  },
  "route-unowned": {
    meaning: "packets for an address without a lease go to the bridge",
    mending: "the route is deleted",
  },
  "neighbour-differs": {
    meaning: "the permanent neighbour of the address is missing or is another holder's",
    mending: "the neighbour is set to the holder's MAC, or deleted where that is not known",
  },
  "neighbour-unowned": {
    meaning: "a permanent neighbour entry remains for an address without a lease",
    mending: "the neighbour is deleted",
  },
  "container-gone": {
    meaning: "the address is held for a container that is gone",
    mending: "the address is released and cools",
  },
  "address-unrecorded": {
    meaning:
      "a running process behind our bridge has an address of the pool that the ledger calls free: it could be allocated twice",
    mending: "the address is recorded, and is not allocated while it is in use",
  },
  "address-doubled": {
    meaning:
      "two network namespaces, behind our bridge or of the recorded holder, have the same address of the pool",
  },
  "dhcp-differs": {
    meaning: "the DHCP server would offer the VM a different address from this lease",
    mending: "the unused lease is released",
  },
  "outside-pool": {
    meaning: "a leased address is no longer in pool.json; it is not allocated again",
  },
  "pool-file": {
    meaning: "pool.json is not what the broker serves",
  },
  "mirror-differs": {
    meaning:
      "leases.json does not show the leases: after a switch back, the Go version would allocate addresses twice",
    mending: "the file is rewritten",
  },
  "spool-waiting": {
    meaning: "a release in the spool has not been applied",
    mending: "the release is made",
  },
  "spool-rejected": {
    meaning:
      "a file in the spool is not a valid release; the broker frees the address when its container is gone",
    mending: "the file is removed",
  },
  "spool-unfinished": {
    meaning:
      "a plugin was killed while it wrote a release; the broker frees the address when its container is gone",
    mending: "the file is removed",
  },
  "ledger-damaged": {
    meaning:
      "the ledger on disk is damaged; at its next start the broker moves it aside and scans for addresses in use",
  },
} as const satisfies Readonly<Record<string, Kind>>;

export type DifferenceKind = keyof typeof differenceKinds;

export interface Difference {
  readonly kind: DifferenceKind;
  /** The address or file that it is about. */
  readonly about: string;
  /** What was found, in words. */
  readonly detail: string;
  /** The allocation that was judged, where there is one: another one is another difference. */
  readonly sequence?: number;
  readonly ip?: Ip;
}

export const isMendable = ({ kind }: Difference): boolean => "mending" in differenceKinds[kind];

/** Whether two looks found the same: what comes and goes with the calls of the moment is no difference. */
export const isSame = (one: Difference, other: Difference): boolean =>
  one.kind === other.kind && one.about === other.about && one.sequence === other.sequence;
