// The policy in a request about a VM: its checks, the wait for the kernel, and its part of the answer.

import type { Ip } from "#core/address/address.ts";
import { macsOfVm } from "#core/decide/vm-record.ts";
import { BrokerError } from "#core/errors.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { VmRecord } from "#core/ledger/vm-records.ts";
import { leasesOfMac } from "#core/policy/assign.ts";
import {
  NODE_DEFAULT,
  OPEN,
  type PolicySettings,
  policyNames,
  restricts,
} from "#core/policy/policy.ts";

export interface VmPolicies {
  settings(): PolicySettings;
  /** The next hops of `dhcp.routes`. */
  routers(): readonly Ip[];
  checksMacs(): boolean;
  hasCocoon(): boolean;
  /** Resolves when the node can enforce the policy. */
  prepare(policy: string): Promise<void>;
  /** Resolves when the kernel enforces every commit so far. */
  enforced(): Promise<void>;
  /** Resolves when every lease holds its VM's policy, which then outlasts the record. */
  kept(): Promise<void>;
  /** The policy that applies to a VM with this policy of its own. Undefined on a node without policies. */
  inForce(own: string | undefined): string | undefined;
  /** The policy of the lease's VM, unless that is the node's default. */
  ownOf(lease: Lease): string | undefined;
}

/** Call it before a record gets the policy. If it throws, nothing has changed. */
export async function admitPolicy(policies: VmPolicies | undefined, name: string): Promise<void> {
  if (name === NODE_DEFAULT) return;
  const names = policyNames(policies?.settings().policies ?? {});
  if (policies === undefined || !names.includes(name))
    throw new BrokerError(
      "invalid-request",
      `no policy is named ${JSON.stringify(name.slice(0, 100))}`,
      {
        hint: `choose one of ${names.join(", ")}, or define it under policies and reload the broker`,
      },
    );
  if (!policies.checksMacs())
    throw new BrokerError("unsupported", "a VM cannot have a policy of its own on this node", {
      details: "The MAC check is not in force, so a VM can send from another holder's address.",
      hint: "turn guest-mac-check on; without it, vm-policy still applies to all VMs",
    });
  await policies.prepare(name);
}

/** The fields of a VM's answer. A node without policies has none. */
export function policyView(
  policies: VmPolicies | undefined,
  ledger: Ledger,
  name: string,
): { readonly policy?: string; readonly policyInForce?: string } {
  const leases = [
    ...ledger.names.ofName(name),
    ...macsOfVm(ledger, name).flatMap((mac) => leasesOfMac(ledger, mac)),
  ];
  const recorded = ledger.vms.get(name)?.policy;
  const policy =
    (recorded ?? leases.map((lease) => policies?.ownOf(lease)).find(Boolean)) || undefined;
  const policyInForce = policies?.inForce(policy);
  return { ...(policy && { policy }), ...(policyInForce && { policyInForce }) };
}

/** How the VM could still start without its policy. */
export function policyWarnings(
  policies: VmPolicies | undefined,
  ledger: Ledger,
  { name, macs, policy, ports = [] }: VmRecord,
): string[] {
  if (policies === undefined || !restricts(policy)) return [];
  const leases = ledger.names.ofName(name);
  const isCocoons =
    policies.hasCocoon() && (macs.length === 0 || leases.some(({ cocoon }) => cocoon));
  const warnings: string[] = [];
  if (macs.length + leases.length === 0)
    warnings.push(
      `no VM has the trusted name ${JSON.stringify(name)} yet, so the policy applies to none; give its MAC with --mac, unless Cocoon will name it`,
    );
  if (!isCocoons && ports.length === 0 && policies.settings().vmPolicy === OPEN)
    warnings.push(
      "the VM can boot with another MAC, and then gets the node's default, open; tie it to its port with cocoon-net vm attach, or set vm-policy: closed",
    );
  return warnings;
}
