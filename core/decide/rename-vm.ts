// Decides `vm set --rename`: a VM that was recorded under another name, such as an imported host name, takes the new one.

import type { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, vmKey } from "#core/ledger/record.ts";
import type { VmRecord } from "#core/ledger/vm-records.ts";
import type { Decision } from "./effects.ts";
import { type VmChange, decideSetVm } from "./vm-record.ts";

/** Reservations by MAC stay with their MAC. A record that holds anything else is left alone, and the change is refused. */
export function decideRenameVm(ledger: Ledger, change: VmChange): Decision<VmRecord | BrokerError> {
  const { name, macs = [] } = change;
  const removals = [...new Set(macs.flatMap((mac) => ledger.vms.ofMac(mac) ?? []))]
    .filter((old) => old.name !== name && old.macs.every((mac) => macs.includes(mac)))
    .filter((old) => holdsOnlyMacs(ledger, old))
    .map((old): Change => ({ op: "delete", key: vmKey(old.name) }));
  const inverse = ledger.apply(removals);
  try {
    const decision = decideSetVm(ledger, change);
    if (decision.outcome instanceof Error) return decision;
    return { ...decision, changes: [...removals, ...decision.changes] };
  } finally {
    ledger.undo([inverse]);
  }
}

function holdsOnlyMacs({ reservations }: Ledger, vm: VmRecord): boolean {
  const { name } = vm;
  const isEmpty = (value: unknown): boolean =>
    value === undefined || value === "" || (Array.isArray(value) && value.length === 0);
  return (
    Object.entries(vm).every(
      ([key, value]) => key === "name" || key === "macs" || isEmpty(value),
    ) &&
    reservations.of({ kind: "vm", name }) === undefined &&
    reservations.floatingOf(name).length === 0
  );
}
