// Reports the VMs that have moved away from the node of their floating address.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { problemOf } from "#core/problems/table.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";

/** Such a VM keeps its record here, and an affinity to the address that it took along. */
export function splitFloating(ledger: Ledger, isOwn: (ip: Ip) => boolean): ProblemReport[] {
  const isLeased = (mac: Mac): boolean =>
    ledger.heldByGuest(mac).length + ledger.containersOfMac(mac).length > 0;
  function hasLeft(name: string): boolean {
    const macs = ledger.vms.get(name)?.macs ?? [];
    const last = macs.flatMap((mac) => ledger.affinity(mac)?.ip ?? []);
    return !macs.some(isLeased) && last.some((ip) => !isOwn(ip));
  }
  return [...ledger.reservations.floating()].flatMap(({ ip, members = [] }) =>
    members.filter(hasLeft).map((name) => ({ ...problemOf("floating", { name, ip }), ip, name })),
  );
}
