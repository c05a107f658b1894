// Decides which policy of its own a VM has. Without one, the node's default applies.

import type { Mac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { VmRecords } from "#core/ledger/vm-records.ts";
import { isCocoonVm, isFoundInNamespace, vmNameOf } from "#core/ledger/vm.ts";
import { NODE_DEFAULT } from "./policy.ts";

export interface PolicyFacts {
  readonly ledger: Pick<Ledger, "heldByGuest" | "containersOfMac" | "foundWithMac">;
  /** As they are on disk. A change that is still being written may fail. */
  readonly records: Pick<VmRecords, "get" | "ofMac">;
  /** The other MACs of the same VM: those on its port, and its other interfaces. */
  relativesOf(mac: Mac): readonly Mac[];
  /** The CNI leases of the Cocoon VM on the MAC's port. They may have no MAC. */
  cniLeasesOf(mac: Mac): readonly Lease[];
  /** The policy that the VM on the MAC's port has had so far. */
  policyOfPort(mac: Mac): string | undefined;
}

export const leasesOfMac = (ledger: PolicyFacts["ledger"], mac: Mac): readonly Lease[] => [
  ...ledger.heldByGuest(mac),
  ...ledger.containersOfMac(mac),
  ...ledger.foundWithMac(mac),
];

/** Policies do not apply to pods. */
export const isPodLease = (lease: Lease): boolean =>
  isFoundInNamespace(lease) || (lease.owner?.kind === "container" && !isCocoonVm(lease));

/**
 * A record decides first, the MAC's own before that of a relative. Without a record, the VM keeps what a lease or its port
 * had. So neither a further MAC nor a new lease takes a guest out of its policy.
 */
export function policyOfMac(facts: PolicyFacts, mac: Mac): string | undefined {
  const { ledger, records } = facts;
  const recorded = (one: Mac): string | undefined =>
    records.ofMac(one)?.policy ??
    firstOf(leasesOfMac(ledger, one), (lease) => policyOfName(facts, lease));
  const kept = (one: Mac): string | undefined =>
    firstOf(leasesOfMac(ledger, one), ({ policy }) => policy);
  const own = recorded(mac);
  if (own !== undefined) return unlessDefault(own);
  const relatives = facts.relativesOf(mac);
  return unlessDefault(
    firstOf(relatives, recorded) ??
      firstOf(facts.cniLeasesOf(mac), (lease) => policyOfName(facts, lease) ?? lease.policy) ??
      firstOf([mac, ...relatives], kept) ??
      facts.policyOfPort(mac),
  );
}

/** A CNI lease of Cocoon may have no MAC. */
export const policyOfLease = (facts: PolicyFacts, lease: Lease): string | undefined =>
  lease.mac === undefined
    ? unlessDefault(policyOfName(facts, lease) ?? lease.policy)
    : policyOfMac(facts, lease.mac);

function policyOfName({ records }: PolicyFacts, lease: Lease): string | undefined {
  const name = vmNameOf(lease);
  return name === undefined ? undefined : records.get(name)?.policy;
}

const unlessDefault = (name: string | undefined): string | undefined =>
  name === NODE_DEFAULT ? undefined : name;

const firstOf = <Item>(
  items: readonly Item[],
  policyOf: (item: Item) => string | undefined,
): string | undefined => items.map(policyOf).find((name) => name !== undefined);
