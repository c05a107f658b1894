// Reserves a floating address for VMs that are given by name or by MAC.

import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Reservation } from "#core/ledger/reservations.ts";
import type { DecisionTime } from "#core/time.ts";
import type { Decision } from "./effects.ts";
import { type FloatingRequest, decideFloat } from "./static-address.ts";
import { decideSetVm, findVm } from "./vm-record.ts";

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
  const floated = decideFloat(ledger, pool, { ...request, members, unnamed }, moment);
  if (floated.outcome instanceof BrokerError) return floated;
  const named = unnamed.flatMap((mac) => decideSetVm(ledger, { name: mac, macs: [mac] }).changes);
  return { ...floated, changes: [...named, ...floated.changes] };
}
