// Reserves a floating address for VMs that are given by name or by MAC.

import { parseMac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Reservation } from "#core/ledger/reservations.ts";
import { unenforceable } from "#core/policy/unenforceable.ts";
import { restricts } from "#core/policy/policy.ts";
import type { DecisionTime } from "#core/time.ts";
import { type Decision, unchanged } from "./effects.ts";
import { type FloatingRequest, decideFloat } from "./static-address.ts";
import { decideSetVm, findVm } from "./vm-record.ts";

/** `name` may be a MAC. A VM without a record has its policy in its leases. */
function policyOfVm(ledger: Ledger, name: string): string | undefined {
  const mac = parseMac(name);
  const leases = [...ledger.names.ofName(name), ...(mac ? ledger.heldByGuest(mac) : [])];
  return ledger.vms.get(name)?.policy ?? leases.find(({ policy }) => restricts(policy))?.policy;
}

/** A member that has only a MAC gets a record of that name, because the guards find members by their records. */
export function decideFloatVms(
  ledger: Ledger,
  pool: Pool,
  request: FloatingRequest,
  moment: DecisionTime,
): Decision<Reservation | BrokerError> {
  const found = request.members.map((text) => findVm(ledger, text));
  const members = found.map(({ name, mac }) => mac ?? name);
  const unnamed = [...new Set(found.flatMap(({ mac }) => mac ?? []))].filter(
    (mac) => ledger.vms.get(mac) === undefined,
  );
  const restricted = members.find((name) => restricts(policyOfVm(ledger, name)));
  if (restricted !== undefined)
    return unchanged(unenforceable(restricted, "it would share a floating address"));
  const floated = decideFloat(ledger, pool, { ...request, members, unnamed }, moment);
  if (floated.outcome instanceof BrokerError) return floated;
  const named = unnamed.flatMap((mac) => decideSetVm(ledger, { name: mac, macs: [mac] }).changes);
  return { ...floated, changes: [...named, ...floated.changes] };
}
