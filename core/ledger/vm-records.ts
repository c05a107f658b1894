// VM records: the name, MACs and further source prefixes that the operator gave a VM. Its addresses are reservations.

import type { Mac } from "#core/address/address.ts";

/** The guard has one rule for each length of a source prefix. */
export const SHORTEST_SOURCE = 8;

/** Of a VM's MACs, of its source prefixes, and of a floating address's VMs. */
export const MAX_LIST = 32;

export interface VmRecord {
  readonly name: string;
  /** One for each interface. A reservation by name applies to the first. */
  readonly macs: readonly Mac[];
  /** IPv4 prefixes in CIDR notation from which the VM may send too. */
  readonly sources: readonly string[];
}

/** The ledger's index of VM records. Decisions ensure that a MAC is in only one. */
export class VmRecords {
  readonly #byName = new Map<string, VmRecord>();
  readonly #byMac = new Map<Mac, VmRecord>();

  all(): IterableIterator<VmRecord> {
    return this.#byName.values();
  }

  get(name: string): VmRecord | undefined {
    return this.#byName.get(name);
  }

  ofMac(mac: Mac): VmRecord | undefined {
    return this.#byMac.get(mac);
  }

  add(vm: VmRecord): void {
    this.#byName.set(vm.name, vm);
    for (const mac of vm.macs) this.#byMac.set(mac, vm);
  }

  remove(vm: VmRecord): void {
    this.#byName.delete(vm.name);
    for (const mac of vm.macs) if (this.#byMac.get(mac) === vm) this.#byMac.delete(mac);
  }
}
