// Finds the Cocoon VMs that Cocoon's daemon has not named yet. A record may give that name a policy, so they stay closed meanwhile.

import type { Mac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { VmRecord } from "#core/ledger/vm-records.ts";
import { isCocoonVm, vmNameOf, vmOfTap } from "#core/ledger/vm.ts";
import { restricts } from "#core/policy/policy.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { isCniPort } from "#broker/bridge/links.ts";

export interface UnnamedVmsOptions {
  readonly bridge: Bridge;
  readonly records: () => IteratorObject<VmRecord>;
  /** Whether the socket of Cocoon's daemon exists. Without it, no name will come. */
  readonly hasCocoon: () => boolean;
  /** The MAC has turned out to be no Cocoon VM's. */
  readonly cleared: (mac: Mac) => void;
}

export class UnnamedVms {
  readonly #options: UnnamedVmsOptions;
  /** Whether each veth may lead to Cocoon. It may until its namespace has been read. */
  readonly #veths = new Map<number, boolean>();

  constructor(options: UnnamedVmsOptions) {
    this.#options = options;
  }

  awaitsName(lease: Lease): boolean {
    if (vmNameOf(lease) !== undefined) return false;
    const { table, links, cniPorts, options } = this.#options.bridge;
    const { mac } = lease;
    const link = mac && links.get(table.presentOn(mac) ?? 0);
    const isBehindCni = link && cniPorts.get(link.index)?.isVm === true;
    // A further MAC on such a port follows the CNI lease.
    if (isBehindCni && !isCocoonVm(lease))
      return (cniPorts.get(link.index)?.leases ?? []).some(({ ip }) => {
        const own = options.ledger.lease(ip);
        return own !== undefined && isCocoonVm(own) && this.awaitsName(own);
      });
    // Cocoon names the lease of a port's first MAC. The others follow that.
    const first = link && table.occupant(link.index)?.first;
    if (first && options.ledger.heldByGuest(first).some(vmNameOf)) return false;
    if (isCocoonVm(lease) || (link && vmOfTap(link.name))) return this.#isNameNeeded();
    if (lease.owner?.kind !== "guest" || !mac || !link || !isCniPort(link)) return false;
    return this.#isNameNeeded() && this.#mayLeadToCocoon(link.index, link.peer?.mac ?? mac);
  }

  forget(port: number): void {
    this.#veths.delete(port);
  }

  #isNameNeeded(): boolean {
    const { bridge, records, hasCocoon } = this.#options;
    const isByName = ({ name, macs }: VmRecord): boolean =>
      macs.length === 0 || bridge.options.ledger.names.ofName(name).some(({ cocoon }) => cocoon);
    return records().some((vm) => restricts(vm.policy) && isByName(vm)) && hasCocoon();
  }

  #mayLeadToCocoon(port: number, mac: Mac): boolean {
    const known = this.#veths.get(port);
    if (known !== undefined) return known;
    this.#veths.set(port, true);
    void Promise.resolve(this.#options.bridge.identify(mac, port)).then(
      ({ vm }) => {
        if (vm !== undefined || !this.#veths.has(port)) return;
        this.#veths.set(port, false);
        this.#options.cleared(mac);
      },
      // The namespace is read again at the lease's next change.
      () => this.forget(port),
    );
    return true;
  }
}
