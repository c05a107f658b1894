// VM records: a VM's name, MACs, further source prefixes and attached ports. Its addresses are reservations.

import type { Mac } from "#core/address/address.ts";

/** The guard has one rule for each length of a source prefix. */
export const SHORTEST_SOURCE = 8;

/** Of a VM's MACs, of its source prefixes, and of a floating address's VMs. */
export const MAX_LIST = 32;

/** A link of the host. Its name and its index can return on another link. */
export interface PortId {
  readonly name: string;
  readonly index: number;
  readonly boot: number;
}

/** The index of a recorded port whose link was deleted. */
export const NO_LINK = 0;

/** The port that `attach` gave to one of the VM's interfaces. It stays recorded after its link is deleted. */
export interface VmPort extends PortId {
  readonly mac: Mac;
  /** The MAC came into the record with the port, and leaves with it. */
  readonly broughtMac: boolean;
}

export interface VmRecord {
  readonly name: string;
  /** One for each interface. A reservation by name applies to the first. */
  readonly macs: readonly Mac[];
  /** IPv4 prefixes in CIDR notation from which the VM may send too. */
  readonly sources: readonly string[];
  readonly ports?: readonly VmPort[];
  /** Only `attach` has written the record. It ends when the VM has neither a port nor a lease. */
  readonly transient?: true;
  /** The name of its network policy. Absent or empty: the node's default. */
  readonly policy?: string;
}

const portKey = ({ boot, index }: Omit<PortId, "name">): string => `${boot} ${index}`;

/** The ledger's index of VM records. Decisions ensure that a MAC or a port is in only one. */
export class VmRecords {
  readonly #byName = new Map<string, VmRecord>();
  readonly #byMac = new Map<Mac, VmRecord>();
  readonly #byPort = new Map<string, { readonly vm: VmRecord; readonly port: VmPort }>();

  all(): IterableIterator<VmRecord> {
    return this.#byName.values();
  }

  get(name: string): VmRecord | undefined {
    return this.#byName.get(name);
  }

  ofMac(mac: Mac): VmRecord | undefined {
    return this.#byMac.get(mac);
  }

  atPort(port: Omit<PortId, "name">): { readonly vm: VmRecord; readonly port: VmPort } | undefined {
    return this.#byPort.get(portKey(port));
  }

  add(vm: VmRecord): void {
    for (const port of vm.ports ?? []) this.#byPort.set(portKey(port), { vm, port });
    this.#byName.set(vm.name, vm);
    for (const mac of vm.macs) this.#byMac.set(mac, vm);
  }

  remove(vm: VmRecord): void {
    for (const port of vm.ports ?? [])
      if (this.atPort(port)?.vm === vm) this.#byPort.delete(portKey(port));
    this.#byName.delete(vm.name);
    for (const mac of vm.macs) if (this.#byMac.get(mac) === vm) this.#byMac.delete(mac);
  }
}
