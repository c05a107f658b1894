// A VM's network policy in a move: the old node reads it, and the new node commits it with the lease.

import type { Ip } from "#core/address/address.ts";
import { carriedWith } from "#core/decide/carried-vm.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type CarriedPolicy, type NodePolicies, carriedPolicy } from "#cluster/node-policies.ts";

export interface MovePolicies {
  /** As this node's record says. */
  ofNode(): NodePolicies;
  /** The policy of the lease's VM, unless that is the node's default. */
  ownOf(lease: Lease): string | undefined;
  /** Resolves when every lease holds its VM's policy. */
  kept(): Promise<void>;
  /** Resolves when the kernel has the rules of every defined policy. */
  activate(): Promise<void>;
}

/** The policy of the VM that holds the address, has just handed it over, or has it reserved. */
export function policyAt(
  policies: MovePolicies,
  ledger: Ledger,
  ip: Ip,
): CarriedPolicy | undefined {
  const lease = ledger.lease(ip);
  const recorded = carriedWith(ledger, ip, lease?.mac)?.record?.policy;
  const own = lease?.state === "leased" ? policies.ownOf(lease) : (lease?.policy ?? recorded);
  return carriedPolicy(policies.ofNode(), own);
}

/** An address without a VM may go to any node. */
export const hasVm = (ledger: Ledger, ip: Ip): boolean =>
  ledger.lease(ip)?.state === "leased" || ledger.reservations.at(ip) !== undefined;
