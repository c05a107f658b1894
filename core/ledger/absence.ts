// Which VMs have left the bridge. The port table shows it within a boot, and the leases keep it over a reboot.

import type { Mac } from "#core/address/address.ts";
import type { Millis } from "#core/time.ts";

/**
 * `gone`: the VM's port was deleted or got another VM. `awaited`: the host has rebooted, and the VM has not returned yet.
 * `overdue`: it did not return in time.
 */
export const ABSENCE_STATES = ["gone", "awaited", "overdue"] as const;

/** Stored in a VM's lease. It counts only while the port table does not show the VM on a port. */
export interface Absence {
  readonly state: (typeof ABSENCE_STATES)[number];
  readonly since: Millis;
}

/** What the host knows about its VMs' ports in this boot. */
export interface VmPorts {
  /** Whether the source check is in force, so that a former holder can be blocked. */
  canBlock(): boolean;
  /** Whether the MAC is on a port with carrier. */
  isPresent(mac: Mac): boolean;
  /** Undefined if the MAC has had no port. `departedAt` is set once that port has vanished or got another VM. */
  placement(mac: Mac): { readonly departedAt?: Millis | undefined } | undefined;
  /** The MACs with `departedAt`, longest gone first. */
  departed(): Iterable<Mac>;
}

/** For a ledger without a bridge. */
export const NO_PORTS: VmPorts = {
  canBlock: () => false,
  isPresent: () => false,
  placement: () => undefined,
  departed: () => [],
};

/** Whether the MAC's port still exists, with or without carrier. */
export function hasPort(ports: VmPorts, mac: Mac): boolean {
  const placement = ports.placement(mac);
  return placement !== undefined && placement.departedAt === undefined;
}
