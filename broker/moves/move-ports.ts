// What moves need of the bridge.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Millis } from "#core/time.ts";

export interface MovePorts {
  isPresent(mac: Mac): boolean;
  /** The MAC on the port of the lease's holder; undefined where that port is gone or has no carrier. */
  macOnPort(lease: Lease): Promise<Mac | undefined>;
  /** Whether the MAC is the first on a VM's port. */
  isNewcomer(mac: Mac): boolean | Promise<boolean>;
  /** Whether the MAC has sent from the address on its present port, without a lease of it. */
  hasSent(mac: Mac, ip: Ip): boolean;
  /** When the MAC first sent on its present port without a lease, on the wall clock. */
  firstSeen(mac: Mac): Millis | undefined;
  /** Reads the ports of these MACs now. The kernel reports a lost carrier up to a second late. */
  refresh(macs: Iterable<Mac>): void;
  /** The name under which Cocoon lists the VM whose first interface has the MAC. */
  cocoonName(mac: Mac): Promise<string | undefined>;
  /** The name of the running port on which the MAC is. */
  portName(mac: Mac): string | undefined;
  /** The MACs that had a running port when the last broker ended, if that was a moment ago. */
  ranJustBefore(): readonly Mac[];
  /** Calls back when a MAC's port or lease may have changed, and with `frame` when it sends without a lease. */
  watch(listener: (mac: Mac, frame?: { readonly source: Ip | undefined }) => void): void;
  /** The address has left. Its neighbours must now send to the bridge. */
  left(ip: Ip): void;
  /** The VM's address has come. Its ARP cache still has the old node's bridge. */
  arrived(mac: Mac, ip: Ip, gateway: Ip): void;
}
