// Writes each VM's policy into its leases, so that the policy outlasts the VM's record and moves with its address.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, metaKey, putVm } from "#core/ledger/record.ts";
import { NODE_DEFAULT, OPEN } from "#core/policy/policy.ts";
import { Draft } from "./decision-draft.ts";
import type { Decision } from "./effects.ts";

export function decideKeepPolicies(
  ledger: Ledger,
  ips: Iterable<Ip>,
  policyOf: (lease: Lease) => string | undefined,
): Decision<void> {
  const draft = new Draft(ledger);
  for (const ip of ips) {
    const held = ledger.lease(ip);
    if (held?.state !== "leased") continue;
    const { policy: before, ...lease } = held;
    const policy = policyOf(held);
    if (policy !== before) draft.put(policy === undefined ? lease : { ...lease, policy });
  }
  return draft.decision(undefined);
}

/**
 * Release 0.3.0 refuses a ledger with this mark. It would ignore `vm-policy` in the environment, and the tables that it
 * leaves in the kernel would cut off every new address.
 */
export function decideMarkPolicies(ledger: Ledger, areUsed: boolean): Decision<void> {
  const draft = new Draft(ledger);
  if (areUsed !== (ledger.meta("policies") !== undefined))
    draft.changes.push(
      areUsed
        ? { op: "put", record: { kind: "meta", meta: { name: "policies", value: "used" } } }
        : { op: "delete", key: metaKey("policies") },
    );
  return draft.decision(undefined);
}

/** A VM that comes from another node. */
export interface ArrivingVm {
  /** Its own. Undefined: the default, which both nodes share. */
  readonly policy: string | undefined;
  readonly mac: Mac | undefined;
  /** The name under which it wakes, perhaps with a new MAC and without its lease. */
  readonly wakes: string | undefined;
}

/**
 * A record decides before a lease, so this node's records of the VM get its policy. They may be from an earlier stay.
 * A VM without a policy keeps a restriction that its manager has set here.
 */
export function policyChanges({ vms }: Ledger, { policy, mac, wakes }: ArrivingVm): Change[] {
  const named = wakes ? (vms.get(wakes) ?? { name: wakes, macs: [], sources: [] }) : undefined;
  return [...new Set([mac && vms.ofMac(mac), named])].flatMap((vm) => {
    const wanted = policy ?? (vm?.policy === OPEN ? NODE_DEFAULT : undefined);
    const isDue = vm !== undefined && wanted !== undefined && wanted !== vm.policy;
    return isDue ? putVm({ ...vm, policy: wanted }) : [];
  });
}

/** The store has the policy of an address that has left. */
export function decideForgetPolicy(ledger: Ledger, ip: Ip): Decision<void> {
  const draft = new Draft(ledger);
  const left = ledger.lease(ip);
  if (left?.state === "quarantined" && left.policy !== undefined) {
    const { policy: _policy, ...lease } = left;
    draft.put(lease);
  }
  return draft.decision(undefined);
}
