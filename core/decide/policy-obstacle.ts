// Why a VM cannot have a policy of its own. A policy follows a VM's leased addresses, so the VM must have no others.

import type { Ip, Mac } from "#core/address/address.ts";
import type { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { VmRecord } from "#core/ledger/vm-records.ts";
import { isPodLease, leasesOfMac } from "#core/policy/assign.ts";
import { restricts } from "#core/policy/policy.ts";
import { unenforceable } from "#core/policy/unenforceable.ts";
import { type Decision, unchanged } from "./effects.ts";
import { macsOfVm, reservationsOfVm } from "./vm-record.ts";

/** Refuses a decision that leaves a VM with a policy that the node cannot enforce. */
export function unlessUnenforceable<Outcome>(
  ledger: Ledger,
  decision: Decision<Outcome>,
  routers: readonly Ip[],
): Decision<Outcome | BrokerError> {
  const vm = decision.changes
    .flatMap((change) =>
      change.op === "put" && change.record.kind === "vm" ? change.record.vm : [],
    )
    .at(-1);
  const why = vm && restricts(vm.policy) && policyObstacle(ledger, vm, routers);
  return vm && why ? unchanged(unenforceable(vm.name, why)) : decision;
}

/** The record may be one that is not written yet. `routers` are the next hops of `dhcp.routes`. Undefined: nothing is in the way. */
export function policyObstacle(
  ledger: Ledger,
  { name, macs, sources }: VmRecord,
  routers: readonly Ip[],
): string | undefined {
  if (sources.length > 0) return `it may send from the source prefix ${sources[0]}`;
  const all: readonly Mac[] = [...macs, ...macsOfVm(ledger, name)];
  const [floating] = [name, ...all].flatMap((member) => ledger.reservations.floatingOf(member));
  if (floating !== undefined) return `it shares the floating address ${floating.ip}`;
  const leases = all.flatMap((mac) => leasesOfMac(ledger, mac));
  const reserved = macs.flatMap((mac) => ledger.reservations.of({ kind: "mac", name: mac }) ?? []);
  const router = [...leases, ...reserved, ...reservationsOfVm(ledger, name)].find(({ ip }) =>
    routers.includes(ip),
  );
  if (router !== undefined) return `dhcp.routes names its address ${router.ip} as a router`;
  const pod = leases.find(isPodLease);
  return pod && `its address ${pod.ip} is a pod's, and a pod's port is not checked`;
}
